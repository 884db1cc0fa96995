//go:build unix

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const pattern = "tenant-[0-9]+"

func topicName(n int) string { return fmt.Sprintf("tenant-%03d", n) }

// serve runs kfake, prints its address, and returns when the input ends.
func serve(in io.Reader, out io.Writer) error {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		return err
	}
	defer cluster.Close()
	_, _ = fmt.Fprintln(out, cluster.ListenAddrs()[0])
	_, err = io.Copy(io.Discard, in)
	return err
}

// withCluster runs an empty cluster in another process, so that its work does not
// count as the clients'.
func withCluster(ctx context.Context, use func(brokers []string) error) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	child := exec.CommandContext(ctx, self, "-serve")
	child.Stderr = os.Stderr
	in, inErr := child.StdinPipe()
	out, outErr := child.StdoutPipe()
	err = errors.Join(inErr, outErr, child.Start())
	if err != nil {
		return err
	}
	addr, err := bufio.NewReader(out).ReadString('\n')
	if err == nil {
		err = use([]string{strings.TrimSpace(addr)})
	}
	return errors.Join(err, in.Close(), child.Wait())
}

// createTopics returns once every partition has accepted a record.
func createTopics(ctx context.Context, brokers []string, n int) error {
	client, err := newProducer(brokers)
	if err != nil {
		return err
	}
	defer client.Close()
	for topic := range n {
		request := kmsg.NewPtrCreateTopicsRequest()
		request.Topics = []kmsg.CreateTopicsRequestTopic{
			{Topic: topicName(topic), NumPartitions: topicPartitions, ReplicationFactor: 1},
		}
		response, err := request.RequestWith(ctx, client)
		if err == nil {
			err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
		}
		if err != nil {
			return fmt.Errorf("creating topic %s: %w", topicName(topic), err)
		}
	}
	return writeToAll(ctx, client, n, nil)
}

func newProducer(brokers []string) (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.DisableIdempotentWrite(), kgo.UnknownTopicRetries(-1))
}

// writeToAll writes one record to each partition.
func writeToAll(ctx context.Context, producer *kgo.Client, topics int, key []byte) error {
	var records []*kgo.Record
	for topic := range topics {
		for p := range int32(topicPartitions) {
			records = append(records, &kgo.Record{Topic: topicName(topic), Partition: p, Key: key})
		}
	}
	return producer.ProduceSync(ctx, records...).FirstErr()
}
