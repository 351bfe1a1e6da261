package io.distributedlock.redis.internal;

import java.nio.charset.StandardCharsets;

import io.distributedlock.InternalApi;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.protocol.CommandArgs;
import io.netty.buffer.ByteBuf;

/**
 * The arguments of {@code EVALSHA}, encoded in one piece by the calling thread. Lettuce
 * would make five writes for each of them, on the I/O thread that all locks share.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class ScriptArguments extends CommandArgs<byte[], byte[]> {

	/**
	 * The longest frame of an argument: a dollar sign, its length and two line ends.
	 */
	private static final int FRAME = 15;

	private static final int DIGEST_OFFSET = "$40\r\n".length();

	private final int count;

	private final byte[] encoded;

	private int length;

	public ScriptArguments(LuaScript script, byte[][] keys, byte[]... arguments) {
		super(ByteArrayCodec.INSTANCE);
		if (keys.length > 0) {
			// Also give Lettuce the arguments up to the first key, by which it finds the
			// node of a Cluster
			add(script.digest()).add(keys.length).addKey(keys[0]);
		}
		this.count = 2 + keys.length + arguments.length;
		byte[] digest = script.digest().getBytes(StandardCharsets.US_ASCII);
		byte[] keyCount = Integer.toString(keys.length).getBytes(StandardCharsets.US_ASCII);
		this.encoded = new byte[size(digest, keyCount) + size(keys) + size(arguments)];
		write(digest, keyCount);
		write(keys);
		write(arguments);
	}

	/**
	 * Return the same arguments for another script, without encoding them again.
	 * @param digest the digest of that script
	 * @return the arguments, for a connection to a single server
	 */
	public CommandArgs<byte[], byte[]> withDigest(String digest) {
		return new CommandArgs<>(ByteArrayCodec.INSTANCE) {

			@Override
			public int count() {
				return ScriptArguments.this.count();
			}

			@Override
			public void encode(ByteBuf buffer) {
				int start = buffer.writerIndex();
				ScriptArguments.this.encode(buffer);
				buffer.setCharSequence(start + DIGEST_OFFSET, digest, StandardCharsets.US_ASCII);
			}

		};
	}

	@Override
	public int count() {
		return this.count;
	}

	@Override
	public void encode(ByteBuf buffer) {
		buffer.writeBytes(this.encoded, 0, this.length);
	}

	private static int size(byte[]... arguments) {
		int size = FRAME * arguments.length;
		for (byte[] argument : arguments) {
			size += argument.length;
		}
		return size;
	}

	private void write(byte[]... arguments) {
		for (byte[] argument : arguments) {
			this.encoded[this.length++] = '$';
			writeNumber(argument.length);
			writeEndOfLine();
			System.arraycopy(argument, 0, this.encoded, this.length, argument.length);
			this.length += argument.length;
			writeEndOfLine();
		}
	}

	private void writeNumber(int number) {
		if (number >= 10) {
			writeNumber(number / 10);
		}
		this.encoded[this.length++] = (byte) ('0' + number % 10);
	}

	private void writeEndOfLine() {
		this.encoded[this.length++] = '\r';
		this.encoded[this.length++] = '\n';
	}

}
