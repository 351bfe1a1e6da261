package io.distributedlock.task;

import java.io.IOException;

import io.distributedlock.InternalApi;
import io.distributedlock.engine.ThreadTasks;
import jakarta.servlet.FilterChain;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;

import org.springframework.web.filter.OncePerRequestFilter;

/**
 * Reports each dispatch of a servlet request as a task. It is the outermost filter, as
 * other filters may take locks and commit transactions, too.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class RequestTasks extends OncePerRequestFilter {

	@Override
	protected void doFilterInternal(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
			throws ServletException, IOException {
		long beginning = ThreadTasks.begin();
		try {
			chain.doFilter(request, response);
		}
		finally {
			ThreadTasks.end(beginning);
		}
	}

	@Override
	protected boolean shouldNotFilterAsyncDispatch() {
		return false;
	}

	@Override
	protected boolean shouldNotFilterErrorDispatch() {
		return false;
	}

}
