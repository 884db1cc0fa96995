package io.github.assignkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A child assignctl process and its pipes. Only one thread may use an instance. */
final class Child {
    private static final Logger LOG = LoggerFactory.getLogger(Child.class);
    private static final int MAX_TEXT = 4096;

    private final Process process;
    // Pipes have no timeouts, so another thread reads and writes them.
    private final ExecutorService pipes = Executors.newSingleThreadExecutor(task -> daemon("pipes", task));
    private final Thread stderr = daemon("stderr", this::logStderr);
    private final List<ProcessHandle> descendants = new ArrayList<>();
    private volatile String lastOutput = "";

    Child(List<String> command, Runnable onExit) throws IOException {
        process = new ProcessBuilder(command).start();
        process.onExit().thenRun(onExit);
        stderr.start();
    }

    static Thread daemon(String name, Runnable task) {
        Thread thread = new Thread(task, "assignkit-" + name);
        thread.setDaemon(true);
        return thread;
    }

    /** Waits for the process's first message. An exception includes the process's standard error. */
    Wire.Greeting greeting(Duration timeout) throws IOException, TimeoutException, InterruptedException {
        try {
            Wire.Greeting greeting = Wire.decodeGreeting(exchange(new byte[0], Wire.MAX_GREETING, timeout));
            // Record the plugin processes now, as they cannot be found after
            // their parent dies.
            process.descendants().forEach(descendants::add);
            LOG.info("assignctl started: pid={} protocol={}", process.pid(), greeting.name());
            return greeting;
        } catch (EOFException e) {
            stderr.join(1000);
            throw new IOException((e.getMessage() + ": " + lastOutput).strip(), e);
        }
    }

    /** Writes a request and reads its response. After an exception, the caller must call {@link #kill}. */
    ByteBuffer exchange(byte[] message, int limit, Duration timeout)
            throws IOException, TimeoutException, InterruptedException {
        Future<ByteBuffer> response = pipes.submit(() -> {
            if (message.length > 0) {
                process.getOutputStream().write(message);
                process.getOutputStream().flush();
            }
            int size = read(Integer.BYTES).getInt();
            if (size < 0 || size > limit) {
                throw new ProtocolException("a message of " + size + " bytes; the limit is " + limit);
            }
            return read(size);
        });
        try {
            return response.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
        } catch (TimeoutException e) {
            throw new TimeoutException("no response within " + timeout.toMillis() + " ms");
        }
    }

    boolean alive() {
        return process.isAlive();
    }

    /** Kills the process and its descendants. */
    void kill() {
        process.descendants().forEach(descendants::add);
        // Kill through the handle, because Process.destroyForcibly would wait
        // for a blocked write.
        process.toHandle().destroyForcibly();
        descendants.forEach(ProcessHandle::destroyForcibly);
        pipes.shutdown();
    }

    private ByteBuffer read(int size) throws IOException {
        // readNBytes allocates only as bytes arrive, so a bogus size is
        // harmless.
        byte[] bytes = process.getInputStream().readNBytes(size);
        if (bytes.length < size) {
            throw new EOFException("the process exited");
        }
        return ByteBuffer.wrap(bytes);
    }

    private void log(String line) {
        if (line.contains(" level=INFO ")) {
            LOG.info("assignctl: {}", line);
        } else if (line.contains(" level=ERROR ")) {
            LOG.error("assignctl: {}", line);
        } else {
            LOG.warn("assignctl: {}", line);
        }
        String output = lastOutput + line + "\n";
        lastOutput = output.substring(Math.max(0, output.length() - MAX_TEXT));
    }

    private void logStderr() {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        try (InputStream in = process.getErrorStream()) {
            int next;
            do {
                next = in.read();
                boolean end = next < 0 || next == '\n';
                if (!end) {
                    line.write(next);
                }
                if (end && line.size() > 0 || line.size() >= MAX_TEXT) {
                    log(line.toString(UTF_8));
                    line.reset();
                }
            } while (next >= 0);
        } catch (IOException e) {
            LOG.warn("Reading the standard error of assignctl failed", e);
        }
    }
}
