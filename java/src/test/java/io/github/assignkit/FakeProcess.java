package io.github.assignkit;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;

/** A shell script that stands in for assignctl. Files control its behaviour. */
final class FakeProcess {
    /** Tests link to it. A copy could be "busy" if another thread forks while it is open for writing. */
    private static final Path SCRIPT = Path.of("src", "test", "sh", "assignctl").toAbsolutePath();

    /** Hangs in a child process, and appends its PID to the file "children". */
    static final String HANG = "sleep 60 & echo $! >>children; wait";
    static final String RESPOND = "cat response";

    private final Path dir;

    FakeProcess() throws IOException {
        // JUnit cannot delete a @TempDir in which a process still writes.
        dir = Files.createTempDirectory(Files.createDirectories(Path.of("target", "fakes")), "").toAbsolutePath();
        Files.createSymbolicLink(dir.resolve("assignctl"), SCRIPT);
        on("start", "");
        on("ready", "");
        on("request", RESPOND);
        greet("cooperative-fake", true, false);
        send("description", memberResponse(null));
    }

    Map<String, Object> properties(Object... more) {
        Map<String, Object> properties = new HashMap<>(Map.of("assignkit.command", dir.resolve("assignctl").toString(),
                "assignkit.strategy", "fake", "assignkit.timeout.ms", "20000"));
        for (int i = 0; i < more.length; i += 2) {
            properties.put((String) more[i], more[i + 1]);
        }
        return properties;
    }

    void on(String event, String script) throws IOException {
        replace("on-" + event, (script + "\n").getBytes(StandardCharsets.UTF_8));
    }

    void greet(String name, boolean cooperative, boolean hooks) throws IOException {
        send("greeting", new Output().string("assignkit").int32(Wire.VERSION).string(name).int8(cooperative ? 1 : 0)
                .int8(hooks ? 1 : 0).int8(0));
    }

    void send(String message, Output body) throws IOException {
        replace(message, new Output().bytes(body.toArray()).toArray());
    }

    /** The script may still be reading the old file, and would get the end of a longer one. */
    private void replace(String file, byte[] content) throws IOException {
        Path written = Files.write(dir.resolve(file + ".new"), content);
        Files.move(written, dir.resolve(file), StandardCopyOption.ATOMIC_MOVE);
    }

    /** Returns a response that gives each member partitions of topic 0. */
    static Output response(List<List<Integer>> members) {
        Output out = new Output().string(null).string(null).int32(members.size());
        members.forEach(partitions -> out.int32(1).int32(0).int32s(partitions).bytes(null));
        return out.int8(0);
    }

    static Output memberResponse(byte[] userData) {
        return new Output().string(null).bytes(userData).int8(0);
    }

    byte[] bytes(String file) throws IOException {
        return Files.readAllBytes(dir.resolve(file));
    }

    List<String> lines(String file) throws IOException {
        return Files.exists(dir.resolve(file)) ? Files.readAllLines(dir.resolve(file)) : List.of();
    }

    /** Reports whether a process is running. Unreaped zombies do not count. */
    static boolean running(String pid) {
        return ProcessHandle.of(Long.parseLong(pid)).flatMap(process -> process.info().command()).isPresent();
    }

    static void eventually(String what, Callable<Boolean> condition) throws Exception {
        long start = System.nanoTime();
        while (!condition.call()) {
            if (System.nanoTime() - start > TimeUnit.SECONDS.toNanos(30)) {
                throw new AssertionError("timed out waiting until " + what);
            }
            Thread.sleep(10);
        }
    }
}
