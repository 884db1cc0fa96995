package io.github.assignkit;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class BackgroundTest {
    @Test
    @Timeout(60)
    void reportsWhatItDropsBehindASlowAppender() throws InterruptedException {
        BlockingQueue<String> log = new LinkedBlockingQueue<>();
        Background background = new Background(2, count -> log.add("dropped " + count));
        CompletableFuture<Void> appender = new CompletableFuture<>();
        background.submit(() -> {
            log.add("slow");
            appender.join();
        });
        assertEquals("slow", log.take());
        for (String line : List.of("a", "b", "c", "d", "e")) {
            background.submit(() -> log.add(line));
        }
        appender.complete(null);
        assertEquals(List.of("dropped 3", "d", "e"), List.of(log.take(), log.take(), log.take()));
    }
}
