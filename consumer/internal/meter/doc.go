// Package meter measures a member's load. Dispatchers time the handler, and
// [Meter.Update] turns the times into reports once a second. The only I/O is in
// [New], which reads the container's CPU limit.
//
// # The model
//
// A member is a queue with some slots. A slot serves one handler call at a
// time. Records arrive in a partition at some rate, and each costs some seconds
// of a slot. Arrivals times cost is the partition's work. The work of all
// partitions over the slots is the member's utilisation. Above 1, a backlog
// grows.
//
// # Slots (limit.go, cpu.go, span.go)
//
// The slots are often hidden in the handler, as a connection pool or the CPU. A
// call's duration then includes its wait for a slot, and rises with the load.
// So the meter estimates the slots. With n of them, it charges time only to the
// n oldest calls. If the calls share the slots instead, each pays an equal
// part.
//
// # Bursts (burst.go)
//
// A backlog does not prove overload. Batches of producers, stalls and slow
// records all cause backlogs that clear by themselves. The meter does not tell
// these causes apart. It only notes the burst: the largest backlog that the
// member has recently cleared without help, in seconds. The burst sets the
// window: the time over which the meter judges arrivals, costs and backlogs.
// Smooth traffic thus gets a response in seconds, and bursty traffic in
// minutes.
//
// # Averages (history.go)
//
// An average covers the window. It reaches back further, up to a minute, while
// the older samples agree with the newer ones. So it is precise for steady
// traffic, and follows a clear change within one window.
//
// # Backlog (account.go)
//
// A partition's backlog is the fewest records that waited throughout the
// window. Records do not count while they are paused or not yet due, or while
// the member has room and still does not handle them. Moving them would not
// help.
//
// A partition that has just moved may be costly until its caches are warm. Its
// new owner reports no backlog until that cost has settled.
//
// # Slowdown (slowdown.go)
//
// A partition's normal cost follows its measured cost slowly, and moves with it
// to the next owner. If most of a member's partitions cost more than normal,
// the member has slowed down. Reports then give the normal costs and a lower
// speed, so that the leader knows what a partition would cost elsewhere. Once
// the member keeps up, its slowdown becomes the new normal.
//
// # Forgetting
//
// No sample is kept for more than four minutes, and the estimates fade. After
// a disturbance, a member therefore soon reports what a new one would.
//
// # Why members filter their own figures
//
// A handler's raw time rises with the load, and would make the assignor
// oscillate. Only the owner sees a backlog each second, and knows what it has
// cleared by itself. Its reports thus protect the load assignor, rules,
// previews and older leaders alike.
package meter
