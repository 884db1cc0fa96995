package io.github.assignkit;

import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Logs on a thread of its own, so that a slow appender cannot break a deadline. */
final class Background {
    private static final Executor LOGGER = new ThreadPoolExecutor(0, 1, 1, TimeUnit.MINUTES,
            new ArrayBlockingQueue<>(1000), task -> Child.daemon("log", task),
            new ThreadPoolExecutor.DiscardOldestPolicy());

    private Background() { }

    static void log(Runnable statement) {
        LOGGER.execute(statement);
    }
}
