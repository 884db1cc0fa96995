package io.github.assignkit;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.common.config.ConfigException;

/** The rules and member tables that a command names with "classpath:", by name. */
record Resources(Map<String, ByteBuffer> contents) {
    private static final Map<String, Pattern> BY_FLAG = Map.of(
            "--strategy", Pattern.compile("(?<=^rules:|fallback=rules:)classpath:/?([^?&]*)"),
            "--member-table", Pattern.compile("^classpath:/?(.*)"));

    /** Reads the resources, or throws ConfigException. */
    static Resources of(List<String> command) {
        Map<String, ByteBuffer> contents = new HashMap<>();
        replace(command, name -> {
            contents.put(name, read(name));
            return name;
        });
        return new Resources(contents);
    }

    /**
     * Returns the command with temporary files in place of the resources, and
     * adds them to files. Each start needs new ones, as old ones get cleaned up.
     */
    List<String> extract(List<String> command, List<Path> files) throws IOException {
        Map<String, String> paths = new HashMap<>();
        for (var resource : contents.entrySet()) {
            String name = resource.getKey();
            Path file = Files.createTempFile("assignkit-", "-" + name.replaceAll(".*/|[^\\w.-]", ""));
            files.add(file);
            file.toFile().deleteOnExit();
            paths.put(name, Files.write(file, resource.getValue().array()).toString());
        }
        return replace(command, paths::get);
    }

    private static List<String> replace(List<String> command, UnaryOperator<String> path) {
        List<String> replaced = new ArrayList<>(command);
        for (int i = 1; i < command.size(); i++) {
            Pattern pattern = BY_FLAG.get(command.get(i - 1));
            if (pattern != null) {
                replaced.set(i, pattern.matcher(command.get(i))
                        .replaceAll(match -> Matcher.quoteReplacement(path.apply(match.group(1)))));
            }
        }
        return replaced;
    }

    private static ByteBuffer read(String name) {
        // A connector chooses the context loader, and so what an allowed name would mean.
        ClassLoader loader = Thread.currentThread().getContextClassLoader();
        if (loader == null || Allowlist.applies() || loader.getResource(name) == null) {
            loader = Resources.class.getClassLoader();
        }
        try (InputStream in = loader.getResourceAsStream(name)) {
            if (in == null || name.isEmpty()) {
                throw new IOException("no such resource");
            }
            return ByteBuffer.wrap(in.readAllBytes());
        } catch (IOException e) {
            throw new ConfigException("Reading classpath:" + name + " failed: " + e.getMessage());
        }
    }
}
