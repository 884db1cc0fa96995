package io.github.assignkit;

import java.util.concurrent.TimeUnit;

/**
 * A circuit breaker. It opens for 2 seconds after three failures in a row or
 * one missed deadline. Each further failure doubles that time, up to 32
 * seconds.
 */
final class Breaker {
    private static final int THRESHOLD = 3;
    private static final int MAX_DOUBLINGS = 4;
    private static final long FIRST_PAUSE = TimeUnit.SECONDS.toNanos(2);

    private int failures;
    private long openUntil = System.nanoTime();
    private String lastFailure;

    synchronized void succeed() {
        failures = 0;
    }

    synchronized void fail(String reason) {
        lastFailure = reason;
        failures = Math.min(failures + 1, THRESHOLD + MAX_DOUBLINGS);
        if (failures >= THRESHOLD) {
            openUntil = System.nanoTime() + (FIRST_PAUSE << (failures - THRESHOLD));
        }
    }

    /** Records a failure that an immediate retry would only repeat. */
    synchronized void open(String reason) {
        failures = Math.max(failures, THRESHOLD - 1);
        fail(reason);
    }

    /** Returns the reason why the breaker is open, or null if requests are allowed. */
    synchronized String refusal() {
        long left = pauseLeft();
        return left <= 0 ? null
                : "the process is not asked for another " + left / 1_000_000 + " ms, after: " + lastFailure;
    }

    /** Sleeps until the process may be tried again. */
    void awaitProbe() throws InterruptedException {
        TimeUnit.NANOSECONDS.sleep(pauseLeft());
    }

    private synchronized long pauseLeft() {
        return openUntil - System.nanoTime();
    }
}
