package io.github.assignkit;

import io.github.assignkit.Group.Member;
import io.github.assignkit.Group.Share;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.TreeMap;

/**
 * The assignment used when assignctl fails. Members keep their current
 * partitions. Kafka's own assignors are not used, because they would violate
 * the configured strategy.
 *
 * @param placed the unowned partitions that the fallback assigned
 * @param unowned the partitions that are left without an owner
 */
record Fallback(List<Share> shares, int placed, int unowned) {
    private static final int NOBODY = -1;
    private static final int DISPUTED = -2;

    /** Computes the fallback. If {@code place} is true, unowned partitions go to the least loaded subscriber. */
    static Fallback of(Group group, boolean place) {
        int[][] owners = owners(group);
        int placed = place ? place(group, owners) : 0;
        int unowned = 0;
        List<Share> shares = group.members().stream().map(member -> new Share(new TreeMap<>(), null)).toList();
        for (int topic = 0; topic < owners.length; topic++) {
            for (int partition = 0; partition < owners[topic].length; partition++) {
                int owner = owners[topic][partition];
                if (owner < 0) {
                    unowned++;
                } else {
                    shares.get(owner).partitions().computeIfAbsent(topic, key -> new ArrayList<>()).add(partition);
                }
            }
        }
        return new Fallback(shares, placed, unowned);
    }

    /**
     * Returns each partition's owner. If two members claim a partition, the
     * later generation wins. In a tie, neither member owns it.
     */
    private static int[][] owners(Group group) {
        int[][] owners = filled(group, NOBODY);
        int[][] generations = filled(group, Integer.MIN_VALUE);
        for (int i = 0; i < group.members().size(); i++) {
            int index = i;
            Member member = group.members().get(index);
            member.owned().forEach((topic, partitions) -> {
                for (int partition : partitions) {
                    if (member.generation() > generations[topic][partition]) {
                        generations[topic][partition] = member.generation();
                        owners[topic][partition] = member.subscribed().get(topic) ? index : NOBODY;
                    } else if (member.generation() == generations[topic][partition]
                            && owners[topic][partition] != index) {
                        owners[topic][partition] = DISPUTED;
                    }
                }
            });
        }
        return owners;
    }

    private static int place(Group group, int[][] owners) {
        int[] loads = new int[group.members().size()];
        Arrays.stream(owners).flatMapToInt(Arrays::stream).filter(owner -> owner >= 0).forEach(owner -> loads[owner]++);
        BitSet[] held = group.held();
        int placed = 0;
        for (int topic = 0; topic < owners.length; topic++) {
            PriorityQueue<Integer> subscribers = new PriorityQueue<>(
                    Comparator.<Integer>comparingInt(member -> loads[member]).thenComparingInt(member -> member));
            for (int member = 0; member < loads.length; member++) {
                if (group.members().get(member).subscribed().get(topic)) {
                    subscribers.add(member);
                }
            }
            for (int partition = 0; partition < owners[topic].length; partition++) {
                if (owners[topic][partition] < 0 && !held[topic].get(partition)) {
                    int member = subscribers.remove();
                    owners[topic][partition] = member;
                    loads[member]++;
                    subscribers.add(member);
                    placed++;
                }
            }
        }
        return placed;
    }

    private static int[][] filled(Group group, int value) {
        int[][] table = group.topics().stream().map(topic -> new int[topic.partitions()]).toArray(int[][]::new);
        Arrays.stream(table).forEach(row -> Arrays.fill(row, value));
        return table;
    }
}
