// Package pipe implements the protocol between "assignctl serve" and the
// program that runs it, such as the Java assignors in java/.
//
// The process writes a [Greeting] when it is ready. It then writes one
// [Response] for each [Request], in order, until its input ends. A process that
// cannot start writes the reason to standard error and exits.
//
// The jar and assignctl are upgraded together, so every change to a message
// needs a new version. The greeting of any version starts with the same two
// fields, by which the jar refuses a process of another version.
//
// # Encoding
//
// Integers are big-endian, as java.io.DataOutputStream writes them. A message
// is an int32 size, at most [MaxMessage], and a body.
//
//	bool    int8, 1 or 0
//	bytes   int32 length, -1 for null, and so many bytes
//	string  the same, in UTF-8
//	[x]     int32 count, and so many x
//
// # Messages of version 2
//
//	greeting
//	  string  "assignkit"
//	  int32   version
//	  string  protocol name
//	  bool    cooperative
//	  bool    hooks: the strategy needs every join and assigned request
//	  bool    polls: the policy can change, so a leader should poll
//
//	request
//	  int8    kind: 1 from a classic leader, 2 from a broker
//	  int32   timeout in milliseconds
//	  [topic]
//	    string      name; null from a broker
//	    int64 int64 id, most significant bits first; 0 from a client
//	    int32       number of partitions
//	    [[string]]  racks of each partition; empty if none are known.
//	                From a client, the first is the leader's
//	  [member]
//	    string   id
//	    string   instance id, or null
//	    string   rack, or null
//	    int32    generation, -1 if unknown
//	    [int32]  subscribed topics, as indexes into the request's topics
//	    [int32 topic index, [int32 partition]]  owned partitions; from a
//	             broker, the member's last target
//	    bytes    user data
//	  string  the group's name; null from a broker
//
//	response
//	  string  error; nothing follows unless it is null
//	  string  warning, or null
//	  [member], in the order of the request
//	    [int32 topic index, [int32 partition]]  assigned partitions
//	    bytes  user data
//	  bool    a fallback or the last resort assigned
//
//	member request
//	  int8      kind: 3 describe, 4 join, 5 assigned, 6 poll
//	  int32     timeout in milliseconds
//	  [string]  labels, as KEY=VALUE
//	  int32     capacity
//	  string    conversion
//	  string    rack
//	  [string]  subscribed topics; nothing follows if the kind is 3
//	  bytes     only if the kind is 4: user data of the response to the
//	            member's last join, or null; nothing follows
//	  string    group; nothing follows unless the kind is 5
//	  string    member id
//	  int32     generation
//	  [string topic, [int32 partition]]  assigned partitions, sorted
//	  bytes     user data of the assignment
//
//	member response
//	  string  error; nothing follows unless it is null
//	  bytes   user data for the subscription
//	  bool    a static member may have changed; after a poll,
//	          a new policy would move partitions
//
// The directory testdata has samples, for other implementations.
//
// # Why a process
//
// The jar asks a process, in binary messages. Rules, plugins and the solver
// then exist once, and a hung assignor can be killed. The messages are what
// Java's DataOutputStream writes, so the jar needs no JSON library on a
// broker's class path.
package pipe
