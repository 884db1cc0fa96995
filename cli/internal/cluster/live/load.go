package live

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// Load holds the load that a group's members have measured and reported. Its
// maps omit members and partitions without a report.
type Load struct {
	Utilisation   map[string]float64                  // the fraction of each member's capacity in use, by member id
	Shares        map[strategy.TopicPartition]float64 // fraction of its owner's capacity that a partition uses
	MembersNeeded float64
	TooHot        []strategy.TopicPartition // partitions that no single member can keep up with, sorted

	survey *workload.Survey
}

// BalancesLoad reports whether the group uses the "load" assignor, which does
// not balance partition counts.
func (g *Group) BalancesLoad() bool { return strings.TrimPrefix(g.Protocol, "cooperative-") == "load" }

// ReportsOf checks whether g is an auxiliary group that only stores another
// group's load reports. It returns that other group's name, or "" if g is an
// ordinary group.
func (g *Group) ReportsOf() string { return ReportsOf(g.Name, len(g.Members)) }

// ReportsOf is like [Group.ReportsOf], but decides from only the group's name
// and member count.
func ReportsOf(name string, members int) string {
	if of, ok := strings.CutSuffix(name, workload.GroupSuffix); ok && members == 0 {
		return of
	}
	return ""
}

// load adds the members' load reports to a fully read group. Most groups have
// no reports, and most users lack the ACL to read them. So a failed fetch adds
// a warning to group.Remarks only if the group uses the "load" assignor.
func (s *session) load(group *Group) error {
	if of := group.ReportsOf(); of != "" {
		group.Remarks = append(group.Remarks, fmt.Sprintf("this group only stores the load reports of group %q", of))
	}

	// Load is attributed to owners, which are unknown while a classic group
	// rebalances.
	if len(group.Members) == 0 || group.Moving() && group.Type == Classic {
		return nil
	}

	name := group.Name + workload.GroupSuffix
	blocks, err := s.fetchReports(name)
	if err != nil {
		group.LoadErr = fmt.Errorf("reading load reports failed: %w", s.explain(err, describeGroup(name)))
		if strings.HasSuffix(group.Protocol, "load") {
			group.Remarks = append(group.Remarks, strings.Join(strings.Fields(group.LoadErr.Error()), " "))
		}
		return s.ctx.Err()
	}

	// Reports outlive their writers, so at least one must be from a current
	// member.
	input := group.Strategy()
	reports := group.decodeReports(blocks)
	survey := workload.NewSurvey(reports, input.Members, time.Now())
	hasReported := func(m Member) bool { return survey.Members[workload.WriterOf(m.ID, m.InstanceID)].Speed > 0 }
	if !slices.ContainsFunc(group.Members, hasReported) {
		return nil
	}
	usable := group.noteUnmeasured(survey)
	if !usable {
		return nil
	}

	survey.Apply(&input)
	table, err := strategy.Tabulate(&input)
	if err != nil {
		return fmt.Errorf("group %q: %w", group.Name, err)
	}
	group.Load = newLoad(survey, table)
	return nil
}

// noteUnmeasured adds a remark if members could not time their records. It
// reports whether the survey still says anything about the work.
func (g *Group) noteUnmeasured(survey *workload.Survey) (usable bool) {
	unmeasured := 0
	for _, r := range survey.Reports {
		usable = usable || r.Cost > 0
		if r.Unmeasured {
			unmeasured++
		}
	}
	if unmeasured > 0 {
		g.Remarks = append(g.Remarks,
			fmt.Sprintf("partitions with untimed records: %d; %s", unmeasured, workload.UnmeasuredAdvice))
	}
	return usable || unmeasured == 0
}

type reportBlocks = map[string]map[int32]*sarama.OffsetFetchResponseBlock

// fetchReports fetches load reports, which are stored as offset metadata of an
// auxiliary group. That group has its own coordinator.
func (s *session) fetchReports(name string) (reportBlocks, error) {
	if err := s.findCoordinator(name); err != nil {
		return nil, err
	}
	return s.fetchOffsets(name)
}

// fetchOffsets asks the session's coordinator for a group's committed offsets.
// A group that does not exist has none.
func (s *session) fetchOffsets(name string) (reportBlocks, error) {
	resp, err := s.ask(s.broker(s.coordinator.ID), func(b *sarama.Broker) (*sarama.OffsetFetchResponse, error) {
		return b.FetchOffset(sarama.NewOffsetFetchRequest(s.version(), name, nil))
	})
	if err != nil {
		return nil, err
	}

	fetched := fetchedFor(resp, name)
	if fetched.Err != sarama.ErrNoError && !errors.Is(fetched.Err, sarama.ErrGroupIDNotFound) {
		return nil, fetched.Err
	}
	return fetched.Blocks, nil
}

// decodeReports returns the load reports of the group's partitions. If any
// reports are unreadable, it adds one warning to g.Remarks.
func (g *Group) decodeReports(blocks reportBlocks) workload.Reports {
	reports := workload.Reports{}
	unreadable := 0
	first := ""
	for i := range g.Topics {
		t := &g.Topics[i]
		for p := range int32(len(t.Owner)) {
			b := blocks[t.Name][p]
			if b == nil || b.Err == sarama.ErrNoError && b.Offset < 0 && b.Metadata == "" {
				continue
			}
			r, err := workload.Decode(b.Metadata)
			if b.Err != sarama.ErrNoError {
				err = b.Err
			}
			if err == nil {
				reports[strategy.TopicPartition{Topic: t.Name, Partition: p}] = r
				continue
			}
			unreadable++
			if unreadable == 1 {
				first = fmt.Sprintf("%s-%d: %v", t.Name, p, err)
			}
		}
	}
	if unreadable > 0 {
		g.Remarks = append(g.Remarks, fmt.Sprintf("unreadable load reports in group %s: %d; the first is of %s",
			g.Name+workload.GroupSuffix, unreadable, first))
	}
	return reports
}

func newLoad(survey *workload.Survey, t *strategy.Table) *Load {
	l := &Load{
		Utilisation: map[string]float64{}, Shares: map[strategy.TopicPartition]float64{}, MembersNeeded: 1,
		survey: survey,
	}
	utilisation := make([]float64, len(t.Group.Members))
	if model := workload.ModelOf(t); model != nil { // nil if the group is idle
		utilisation, l.MembersNeeded = model.Utilisation(t.Keepers()), model.MembersNeeded()
		for _, i := range model.TooHot() {
			if r, measured := survey.Reports[t.Name(i)]; measured && !r.Failing { // a stuck call is no hot partition
				l.TooHot = append(l.TooHot, t.Name(i))
			}
		}
		slices.SortFunc(l.TooHot, strategy.TopicPartition.Compare)
	}
	speeds := make([]float64, len(t.Group.Members))
	for m := range speeds {
		id := t.Group.Members[m].ID
		speeds[m] = survey.Members[workload.WriterOf(id, t.Group.Members[m].InstanceID)].Speed
		if speeds[m] > 0 {
			l.Utilisation[id] = utilisation[m]
		}
	}
	for i, m := range t.Keepers() {
		if r, measured := survey.Reports[t.Name(i)]; measured && !r.Unmeasured && m >= 0 && speeds[m] > 0 {
			l.Shares[t.Name(i)] = r.Work() / speeds[m]
		}
	}
	return l
}
