package io.github.assignkit;

import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import org.slf4j.LoggerFactory;

/** Logs on a separate thread, so that a slow appender cannot make an assignment miss its deadline. */
final class Background {
    private static final Background SHARED = new Background(1000, count -> LoggerFactory.getLogger(Background.class)
            .warn("Dropped {} log messages, because the appender did not keep up", count));

    private final AtomicLong dropped = new AtomicLong();
    private final LongConsumer report;
    private final Executor executor;

    /** Creates a log queue that drops its oldest entry when full, and reports the number of dropped entries. */
    Background(int limit, LongConsumer report) {
        this.report = report;
        executor = new ThreadPoolExecutor(0, 1, 1, TimeUnit.MINUTES, new ArrayBlockingQueue<>(limit),
                task -> Child.daemon("log", task), (task, pool) -> {
                    if (pool.getQueue().poll() != null) {
                        dropped.incrementAndGet();
                    }
                    pool.execute(task);
                });
    }

    static void log(Runnable statement) {
        SHARED.submit(statement);
    }

    void submit(Runnable statement) {
        executor.execute(() -> {
            long count = dropped.getAndSet(0);
            if (count > 0) {
                report.accept(count);
            }
            statement.run();
        });
    }
}
