package strategy

// An Explanation says why an assignment places a partition where it does. It
// shares no memory with the group or the assignment.
type Explanation struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Assignor names the assignor that made the assignment. If the first
	// assignor failed, this is the name of its fallback.
	Assignor string `json:"assignor"`

	// Before is the previous owner, as [Tabulate] resolves the members' claims,
	// or "" if there was none.
	Before string `json:"before,omitempty"`
	Owner  string `json:"owner,omitempty"` // the owner in the assignment, or ""
	// For is the member that gets a withheld partition ([FateWithheld]) in the
	// next round. It is "" if the assignor names no member.
	For string `json:"for,omitempty"`
	// With names another partition that must move together with this one and
	// has not been revoked yet. The field is set if that is the only reason for
	// withholding this partition ([FateWithheld]).
	With *TopicPartition `json:"with,omitempty"`

	Fate    Fate      `json:"fate"`
	Reason  Reason    `json:"reason,omitempty"` // why the partition is unassigned
	Decided Objective `json:"decided"`          // the objective that decided the placement
	Why     string    `json:"why"`              // the decision in a sentence or two
	// Intended is true if the policy means to leave the partition unread; see
	// [Unassigned.Intended].
	Intended bool `json:"intended,omitempty"`
	// Derived is true if the explanation was inferred from the group and the
	// assignment, because the assignor provides no explanation. The Decided
	// field then holds a plausible objective, which may not be the one that the
	// assignor used.
	Derived bool `json:"derived,omitempty"`
	// Notes holds further details, such as assignors that failed first or a
	// work budget that ran out.
	Notes []string `json:"notes,omitempty"`

	// Loads is the unit of all loads: "partitions" or "weight".
	Loads string `json:"loads"`
	// Weight is the load of the partition, including the partitions in
	// Together.
	Weight float64 `json:"weight"`
	// Together lists the partitions that move along with this partition,
	// sorted.
	Together []TopicPartition `json:"together,omitempty"`

	Members []Candidate `json:"members"` // every member of the group, in the order of [Member.Compare]
}

// A Candidate describes one member as a possible owner of a partition. Loads
// are those after the assignment. A withheld partition counts toward the load
// of its future owner.
type Candidate struct {
	Member   string    `json:"member"`
	Barred   Objective `json:"barred,omitempty"` // why the member is ineligible, or ""
	Draining bool      `json:"draining,omitempty"`

	Partitions int     `json:"partitions"`
	Load       float64 `json:"load"`
	Capacity   float64 `json:"capacity"` // 0 if the member is draining or has no capacity
	Ratio      float64 `json:"ratio"`    // Load / Capacity, or 0 if Capacity is 0
	// LoadThen and RatioThen are the values that Load and Ratio would have if
	// the partition moved. For the owner, they are the values without the
	// partition. For every other member, they are the values with it.
	LoadThen  float64 `json:"load_then"`
	RatioThen float64 `json:"ratio_then"`
	// Effect says how the group's balance would change if only this partition
	// moved to the member. It is "" for the owner, for ineligible members, and
	// if the partition has no owner.
	Effect Effect `json:"effect,omitempty"`

	InTopic int    `json:"in_topic"`       // the member's partition count in this topic
	Rack    string `json:"rack,omitempty"` // the member's rack
	// Away is true if the member's rack and the partition's racks are known,
	// and no replica is in the member's rack.
	Away bool `json:"away,omitempty"`
	// Prefer is the assignor's score for giving the partition to this member;
	// higher is better. It is nil if the assignor has no preferences.
	Prefer *float64 `json:"prefer,omitempty"`

	// Says explains in a sentence why the member does or does not get the
	// partition.
	Says string `json:"says"`
}

// Find returns the candidate with the given member id, or nil if there is none.
func (e *Explanation) Find(member string) *Candidate {
	for i := range e.Members {
		if e.Members[i].Member == member {
			return &e.Members[i]
		}
	}
	return nil
}

// Holder returns the candidate that owns the partition or gets it in the next
// round, or nil if there is none.
func (e *Explanation) Holder() *Candidate {
	switch {
	case e.Owner != "":
		return e.Find(e.Owner)
	case e.For != "":
		return e.Find(e.For)
	}
	return nil
}

// A Fate is what happens to a partition in an assignment.
type Fate string

// The possible fates. [Metrics] counts FateMoved as Voluntary, FateForced as
// Forced and FatePlaced as Placed.
const (
	FateKept       Fate = "kept"       // the partition stays with its owner
	FatePlaced     Fate = "placed"     // an unowned or disputed partition is assigned
	FateMoved      Fate = "moved"      // the partition moves, although its owner still subscribes
	FateForced     Fate = "forced"     // the partition moves because its owner no longer subscribes
	FateWithheld   Fate = "withheld"   // the partition waits for the next cooperative round
	FateUnassigned Fate = "unassigned" // no member gets the partition
)

// An Objective is a criterion that decides a partition's placement or makes a
// member ineligible. Assignors may define their own.
type Objective string

// The objectives that the built-in assignors use.
const (
	ObjectiveSubscription Objective = "subscription" // only subscribers are eligible
	ObjectiveEligibility  Objective = "eligibility"  // the assignor's own eligibility rules
	ObjectiveTogether     Objective = "together"     // the partition moves together with others
	ObjectiveLimit        Objective = "limit"        // the maximum partitions per member
	ObjectiveDraining     Objective = "draining"     // draining members are the last choice
	ObjectiveBalance      Objective = "balance"      // even loads across members
	ObjectiveTolerance    Objective = "tolerance"    // small or uncertain imbalance is accepted
	ObjectiveHosts        Objective = "hosts"        // even loads across hosts
	ObjectiveMovement     Objective = "movement"     // as few moves as possible
	ObjectiveMaxMoves     Objective = "max_moves"    // the limit on moves per rebalance
	ObjectivePreference   Objective = "preference"   // the member that the rules prefer
	ObjectiveRacks        Objective = "racks"        // a member in the same rack as a replica
	ObjectiveSpread       Objective = "spread"       // each topic spread over many members
	ObjectiveOrder        Objective = "order"        // the sort order of members and partitions
	ObjectivePromise      Objective = "promise"      // an earlier round chose the new owner
	ObjectiveDispute      Objective = "dispute"      // two members claim the partition
	ObjectiveBudget       Objective = "budget"       // the assignor's work budget ran out
	ObjectiveUnknown      Objective = "unknown"      // the reason could not be determined
)

// An Effect says how a move would change the sum of load²/capacity. That sum is
// lowest when loads are most even.
type Effect string

// The possible effects of a move.
const (
	EffectWorse  Effect = "worse"  // loads would be less even
	EffectSame   Effect = "same"   // loads would be equally even
	EffectBetter Effect = "better" // loads would be more even
)
