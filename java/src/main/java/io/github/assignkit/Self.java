package io.github.assignkit;

import io.github.assignkit.Wire.MemberResponse;
import io.github.assignkit.Wire.Request;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Assignment;
import org.apache.kafka.common.utils.Utils;

/** A consumer's own attributes. It also builds the requests that send them to assignctl. */
record Self(List<String> labels, int capacity, String conversion, String rack) {
    private static final int DESCRIBE = 3;
    private static final int JOIN = 4;
    private static final int ASSIGNED = 5;
    private static final int POLL = 6;

    Request<MemberResponse> describe() {
        return Wire.memberRequest(DESCRIBE, write(rack, List.of()));
    }

    /** If the strategy's UserData fails, assignctl takes the strategy's data from lastJoin, which may be null. */
    Request<MemberResponse> join(Collection<String> topics, byte[] lastJoin) {
        return Wire.memberRequest(JOIN, write(rack, topics).bytes(lastJoin));
    }

    Request<MemberResponse> assigned(Collection<String> topics, Assignment assignment, ConsumerGroupMetadata group) {
        Map<String, List<Integer>> partitions = Previous.byTopic(assignment.partitions());
        Output out = write(Subscriptions.HAVE_RACK ? rack : "", topics)
                .string(group.groupId()).string(group.memberId()).int32(group.generationId()).int32(partitions.size());
        partitions.forEach((topic, numbers) -> out.string(topic).int32s(numbers.stream().sorted().toList()));
        return Wire.memberRequest(ASSIGNED, out.bytes(Utils.toNullableArray(assignment.userData())));
    }

    Request<MemberResponse> poll(String groupId) {
        return Wire.memberRequest(POLL, write(rack, List.of()).string(groupId));
    }

    private Output write(String sentRack, Collection<String> topics) {
        Output out = new Output().int32(labels.size());
        labels.forEach(out::string);
        out.int32(capacity).string(conversion).string(sentRack).int32(topics.size());
        topics.forEach(out::string);
        return out;
    }
}
