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

/** The contents of the rules files and member tables that a command refers to with "classpath:". */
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
     * Writes the resources to temporary files, and returns a command that uses
     * those files. Their paths are added to the given list. Each start of
     * assignctl needs new files, because the old files get deleted.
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
        // Ignore the context class loader under an allowlist. A connector could
        // use it to substitute its own resource for an allowed name.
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
