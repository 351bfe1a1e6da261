package io.distributedlock.transaction;

import java.sql.SQLException;

import com.arjuna.ats.arjuna.common.arjPropertyManager;
import com.arjuna.ats.internal.arjuna.objectstore.VolatileStore;
import com.arjuna.ats.internal.arjuna.utils.UuidProcessId;
import com.arjuna.ats.jta.TransactionManager;
import com.arjuna.ats.jta.common.jtaPropertyManager;
import io.agroal.api.AgroalDataSource;
import io.agroal.api.configuration.supplier.AgroalDataSourceConfigurationSupplier;
import io.agroal.narayana.NarayanaTransactionIntegration;
import org.h2.jdbcx.JdbcDataSource;

import org.springframework.transaction.jta.JtaTransactionManager;

/**
 * JTA transactions on H2 that use no files or sockets.
 */
final class Narayana {

	static {
		arjPropertyManager.getCoordinatorEnvironmentBean().setTransactionStatusManagerEnable(false);
		arjPropertyManager.getCoreEnvironmentBean().setProcessImplementationClassName(UuidProcessId.class.getName());
		arjPropertyManager.getObjectStoreEnvironmentBean().setObjectStoreType(VolatileStore.class.getName());
	}

	private Narayana() {
	}

	static JtaTransactionManager manager() {
		return new JtaTransactionManager(TransactionManager.transactionManager());
	}

	static AgroalDataSource pool(String url, int size) {
		try {
			return AgroalDataSource.from(new AgroalDataSourceConfigurationSupplier().metricsEnabled()
				.connectionPoolConfiguration((pool) -> pool.maxSize(size)
					.transactionIntegration(new NarayanaTransactionIntegration(TransactionManager.transactionManager(),
							jtaPropertyManager.getJTAEnvironmentBean().getTransactionSynchronizationRegistry()))
					.connectionFactoryConfiguration(
							(connections) -> connections.jdbcUrl(url).connectionProviderClass(JdbcDataSource.class))));
		}
		catch (SQLException ex) {
			throw new IllegalStateException(ex);
		}
	}

}
