package io.github.assignkit;

import io.github.assignkit.Group.Share;
import io.github.assignkit.Wire.Greeting;
import io.github.assignkit.Wire.Request;
import io.github.assignkit.Wire.Response;
import java.io.IOException;
import java.lang.ref.Cleaner;
import java.net.ProtocolException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingDeque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one assignctl process running and passes requests to it, one at a time.
 * A dedicated thread starts the process, talks to it and kills it. Callers only
 * wait for a result with a timeout, so a hung process cannot block them.
 */
final class Supervisor {
    private static final Logger LOG = LoggerFactory.getLogger(Supervisor.class);
    private static final Duration START_TIMEOUT = Duration.ofSeconds(30);
    /** A process that exits between requests counts as a failure only if it ran for less than this time. */
    private static final Duration STABLE = Duration.ofSeconds(10);
    static final Cleaner CLEANER = Cleaner.create();
    private static final Map<Settings, Supervisor> SHARED = new HashMap<>();

    private record Call<T>(Request<T> request, long deadline, boolean repeated, CompletableFuture<T> result) { }

    /** A marker in the call queue that wakes the supervisor thread when the process exits. */
    private static final Call<?> WAKE = new Call<>(null, 0, true, CompletableFuture.completedFuture(null));

    private final Settings settings;
    private final Thread thread = Child.daemon("supervisor", this::run);
    private final BlockingDeque<Call<?>> calls = new LinkedBlockingDeque<>();
    private final Breaker breaker = new Breaker();
    /** The result of the latest attempt to start a process. */
    private volatile CompletableFuture<Greeting> started = new CompletableFuture<>();
    private volatile long startTime = System.nanoTime();
    private int users; // guarded by SHARED

    private Supervisor(Settings settings) {
        this.settings = settings;
    }

    /** A counted reference to a supervisor. Releasing the last reference stops the process. */
    record Lease(Supervisor supervisor, Cleaner.Cleanable release) { }

    /**
     * Returns the supervisor for these settings, without waiting for its
     * process. Kafka never closes assignors, so the lease also ends when the
     * owner is garbage collected.
     */
    static Lease lease(Settings settings, Object owner) {
        synchronized (SHARED) {
            Supervisor shared = SHARED.computeIfAbsent(settings, Supervisor::new);
            if (shared.users++ == 0) {
                shared.thread.start();
            }
            return new Lease(shared, CLEANER.register(owner, shared::release));
        }
    }

    private void release() {
        synchronized (SHARED) {
            if (--users == 0) {
                SHARED.remove(settings);
                thread.interrupt();
            }
        }
    }

    /** Waits until the process has started, or throws an exception with the reason for the failure. */
    Greeting greeting() throws IOException {
        return await(started, START_TIMEOUT.plusSeconds(5).toNanos());
    }

    /** Reports whether a process is running and the circuit breaker allows requests. */
    boolean ready() {
        CompletableFuture<Greeting> latest = started;
        return latest.isDone() && !latest.isCompletedExceptionally() && breaker.refusal() == null;
    }

    /**
     * Returns a valid assignment, or throws an exception with the reason for
     * the failure.
     *
     * @param since the System.nanoTime at which Kafka called the assignor
     */
    List<Share> assign(Group group, long since) throws IOException {
        return respond(group, since).shares();
    }

    /** Like {@link #assign}, but returns the whole response. */
    Response respond(Group group, long since) throws IOException {
        Response response = call(Wire.request(group), since);
        if (response.error() != null) {
            throw new IOException(response.error());
        }
        if (response.warning() != null) {
            Background.log(() -> LOG.warn("assignctl: {}", response.warning()));
        }
        return response;
    }

    /** Sends a request with the longer start-up timeout, even if the circuit breaker is open. */
    <T> T callPatiently(Request<T> request) throws IOException {
        return submit(request, System.nanoTime() + START_TIMEOUT.toNanos());
    }

    <T> T call(Request<T> request, long since) throws IOException {
        String refusal = breaker.refusal();
        if (refusal != null) {
            throw new IOException(refusal);
        }
        long timeout = settings.timeout().toNanos();
        if (!started.isDone() && since - startTime > timeout) {
            throw new IOException("the process is still starting");
        }
        // Reserve the last tenth of the timeout for the fallback assignment.
        return submit(request, since + timeout - timeout / 10);
    }

    private <T> T submit(Request<T> request, long deadline) throws IOException {
        Call<T> call = new Call<>(request, deadline, false, new CompletableFuture<>());
        calls.add(call);
        try {
            return await(call.result(), deadline - System.nanoTime());
        } finally {
            calls.removeIf(queued -> queued.result() == call.result());
        }
    }

    private static <T> T await(CompletableFuture<T> result, long nanos) throws IOException {
        try {
            return result.get(nanos, TimeUnit.NANOSECONDS);
        } catch (ExecutionException e) {
            throw new IOException(e.getCause().getMessage(), e.getCause());
        } catch (TimeoutException e) {
            throw new IOException("no response within " + nanos / 1_000_000 + " ms; see assignkit.timeout.ms", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    private void run() {
        try {
            while (true) {
                runProcess();
                breaker.awaitProbe();
                startTime = System.nanoTime();
                started = new CompletableFuture<>();
            }
        } catch (InterruptedException e) {
            LOG.debug("assignctl stopped: no assignor uses it");
        }
    }

    /** Starts a process and uses it until it fails. */
    private void runProcess() throws InterruptedException {
        Child child = null;
        List<Path> files = new ArrayList<>();
        calls.remove(WAKE);
        try {
            child = new Child(settings.resources().extract(settings.command(), files), () -> calls.add(WAKE));
            started.complete(child.greeting(START_TIMEOUT));
            while (child.alive()) {
                Call<?> call = calls.take();
                if (call != WAKE && call.deadline() - System.nanoTime() > 0) {
                    ask(child, call);
                }
            }
            LOG.warn("assignctl exited; restarting it");
            if (System.nanoTime() - startTime < STABLE.toNanos()) {
                breaker.fail("the process exited");
            }
        } catch (IOException | TimeoutException | RuntimeException | OutOfMemoryError e) {
            String reason = e instanceof IOException || e instanceof TimeoutException ? e.getMessage() : e.toString();
            if (started.isDone()) {
                if (e instanceof TimeoutException) {
                    // Open the circuit breaker at once. If it stayed closed,
                    // each group on the coordinator thread would wait for a
                    // full timeout.
                    breaker.open(reason);
                } else {
                    breaker.fail(reason);
                }
                Background.log(() -> LOG.error("assignctl failed; restarting it: {}", reason));
            } else {
                LOG.error("Starting {} failed: {}", settings.command(), reason);
                breaker.open(reason);
                started.completeExceptionally(e);
            }
            if (breaker.refusal() != null) {
                calls.forEach(call -> call.result().completeExceptionally(e));
            }
        } finally {
            if (child != null) {
                child.kill();
            }
            files.forEach(file -> file.toFile().delete());
        }
    }

    private <T> void ask(Child child, Call<T> call) throws IOException, TimeoutException, InterruptedException {
        Request<T> request = call.request();
        long start = System.nanoTime();
        int leftMs = (int) Math.max(1, TimeUnit.NANOSECONDS.toMillis(call.deadline() - start));
        try {
            // Give the process the full timeout before killing it, even if the
            // request has used up most of the caller's time in the queue.
            T response = request.decoder().decode(
                    child.exchange(request.encoder().apply(leftMs), request.limit(), settings.timeout()));
            if (response instanceof Response assignment) {
                // A fast error response delays no other group, so it does not
                // count towards opening the breaker.
                if (assignment.error() == null) {
                    breaker.succeed();
                } else if (System.nanoTime() - start > settings.timeout().toNanos() / 3) {
                    breaker.fail(assignment.error());
                }
            }
            call.result().complete(response);
        } catch (ProtocolException e) {
            IOException invalid = new IOException("invalid response: " + e.getMessage(), e);
            call.result().completeExceptionally(invalid);
            throw invalid;
        } catch (IOException e) {
            // The process has died, perhaps just before the request.
            if (call.repeated()) {
                call.result().completeExceptionally(e);
            } else {
                calls.addFirst(new Call<>(request, call.deadline(), true, call.result()));
            }
            throw e;
        }
    }
}
