package brokerlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/assignkit/assignkit/cli/internal/history"
	"github.com/assignkit/assignkit/internal/lazy"
)

const (
	maxMessages  = 1_000_000 // limit on messages about the group, over all files
	maxPreamble  = 16 << 20  // limit on bytes before a file's first log line
	clientSample = 256 << 10 // limit on bytes searched for client log lines, as that search is slow
)

// ErrFormat means that a file is not a broker log in a known format.
var ErrFormat = errors.New("not a broker log line")

// ErrClientLog means that a Kafka client wrote the file.
var ErrClientLog = errors.New("this is a client's log; give the server.log of the broker that coordinates the group " +
	"(assignctl coordinator names it)")

// An Error identifies a line that could not be read. It does not quote the line,
// as a file that is no log may hold secrets.
type Error struct {
	File string
	Line int
	Err  error
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s:%d: %v (expected a line such as %q)", e.File, e.Line, e.Err,
		"[2026-12-01 03:31:49,307] INFO ...")
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// A Log collects one group's events from log files. The files may come from
// several brokers, in any order.
type Log struct {
	group    string
	mention  *regexp.Regexp // matches the group's name in a message
	messages []matcher
	zone     *time.Location
	events   []event
	taken    int // the number of messages about the group so far

	Lines       int    // lines with a log level or a message about the group
	Understood  int    // lines about the group
	Unclear     int    // lines about the group that could not be parsed
	First       string // file and line number of the first line counted in Unclear
	Undated     int    // lines counted in Unclear only because they lack a timestamp
	Mentions    int    // lines that contain the group's name, from brokers or clients
	Returns     int    // rejoins of static members; set by Notes
	Unplaced    string // what the lines after the last generation show; set by Notes
	ByBroker    bool   // at least one line was clearly written by a broker
	YearAssumed bool   // at least one timestamp had no year
	UnknownZone string // a zone abbreviation, such as PST, that is not valid in the zone given to New
}

// New returns an empty Log for a group. Timestamps that name no time zone are
// interpreted in zone.
func New(group string, zone *time.Location) *Log {
	mention := regexp.MustCompile(`\b[Gg]roup(?:Id)?[ =]'?` + regexp.QuoteMeta(group) + `\.?(?:[\s\]),:;'"]|$)`)
	return &Log{group: group, mention: mention, messages: compile(group, messages), zone: zone}
}

var (
	levels = []string{"INFO", "WARN", "ERROR", "DEBUG", "TRACE", "FATAL", `"info"`, "=info"}
	// trailer matches the text that a log layout adds after the message: the
	// logger name or further columns.
	trailer = lazy.Regexp(`\t| (?:[(\[]|[|-] )(?:\w+\.)*` +
		`Group(?:Coordinator|MetadataManager)\w*(?:[)\]:]| [(|]|$)`)
	// brokerWords is a cheap filter that runs before the byBroker pattern.
	brokerWords = []string{"[Group", "kafka.server.", "kafka.log.", "kafka.cluster.", "kafka.controller.", ".group."}
	byBroker    = lazy.Regexp(`\[Group(Coordinator|MetadataManager|Id) |` +
		`\bkafka\.(server|log|cluster|controller|coordinator\.group)\.[A-Z]`)
	byClient = lazy.Regexp(`\[(Consumer|Producer) (client|instance)Id=|(Consumer|Abstract)Coordinator|` + // Java
		`ConsumerConfig values|Successfully joined group|\(Re-\)joining group|partitions (assigned|revoked): \[|` +
		`%\d\|\d+\.\d+\||\[thrd:|rdkafka#|` + // librdkafka
		`\[[Ss]arama\]|client/(metadata|coordinator|brokers) |consumer/broker/\d|consumergroup/|` +
		`kafkajs\\?"|\[ConsumerGroup\]|kafka\.(coordinator\.consumer|consumer\.[a-z]|conn\b)|` + // KafkaJS, Python
		`manage the group lifecycle|joined, balancing group|new group session begun|` +
		`beginning (heartbeat|autocommit) loop|heartbeat errored|group manage loop|next-gen group|` +
		`revoking prior assigned|assigning partitions|\bk(go|zap)[@/]|` +
		`[Jj]oined group \S+ as member`) // Go
)

// Read parses one file, using name in errors. It returns [ErrClientLog] for a
// client's log, and an [*Error] for a file that contains no log line.
func (l *Log) Read(name string, in io.Reader) error {
	linesBefore := l.Lines
	eventsBefore := len(l.events)
	var (
		formatErr  *Error // names the first line, in case the file is no log
		fromBroker bool   // whether a broker wrote any line so far
		clientLine int    // the number of the first line from a client, or 0
		previous   string
		size       int // bytes read
		sampled    int // bytes searched for a client's lines
	)

	readLine := func(number int, text string) {
		var outer []string
		if strings.HasPrefix(text, "INFO: ") { // java.util.logging puts the time on the previous line
			outer = []string{previous}
		}
		previous = text
		size += len(text) + 1
		if formatErr == nil && strings.TrimSpace(text) != "" {
			formatErr = &Error{File: name, Line: number, Err: ErrFormat}
		}

		// Cheap substring tests keep most lines from the regular expressions.
		// take reports its outcome only through the counters.
		unclear := l.Unclear
		known := l.Understood + l.Undated
		named := containsName(text, l.group)
		if named {
			l.Mentions++
		}
		if (named || strings.Contains(text, `\`)) && strings.Contains(text, "roup") { // JSON may escape the name
			unwrap(text, outer, l.mention, l.take)
		}
		if l.First == "" && l.Unclear > unclear {
			l.First = fmt.Sprintf("%s:%d", name, number)
		}
		found := l.Understood+l.Undated > known
		contains := func(word string) bool { return strings.Contains(text, word) }
		if found || slices.ContainsFunc(levels, contains) {
			l.Lines++
		}

		// One line from a broker makes the file a broker's log, whatever else
		// it contains.
		fromBroker = fromBroker || found ||
			slices.ContainsFunc(brokerWords, contains) && byBroker().MatchString(text)
		if !fromBroker && clientLine == 0 && (sampled < clientSample || named && sampled < 2*clientSample) {
			sampled += len(text) + 1
			if byClient().MatchString(text[:min(len(text), clientSample)]) {
				clientLine = number
			}
		}
	}

	checkLimits := func() error {
		switch {
		case l.taken > maxMessages:
			return fmt.Errorf("more than %d lines are about the group; give a shorter excerpt", maxMessages)
		case size > maxPreamble && !fromBroker && l.Lines == linesBefore && clientLine > 0:
			return ErrClientLog
		case size > maxPreamble && !fromBroker && l.Lines == linesBefore:
			return fmt.Errorf("%w, nor is any in the first %d MiB", ErrFormat, maxPreamble>>20)
		}
		return nil
	}

	number, err := records(in, readLine, checkLimits)
	l.ByBroker = l.ByBroker || fromBroker
	switch {
	case err != nil:
		return fmt.Errorf("%s:%d: %w", name, number, err)
	case !fromBroker && clientLine > 0:
		return fmt.Errorf("%s:%d: %w", name, clientLine, ErrClientLog)
	case !fromBroker && l.Lines == linesBefore && formatErr != nil:
		return formatErr
	}

	// Log viewers export the newest line first. Sorting alone would leave lines
	// with equal times in the wrong order.
	added := l.events[eventsBefore:]
	if !slices.IsSortedFunc(added, byTime) && slices.IsSortedFunc(added, func(a, b event) int { return byTime(b, a) }) {
		slices.Reverse(added)
	}
	return nil
}

// containsName reports whether text contains name as a whole word, not as part
// of a longer name.
func containsName(text, name string) bool {
	inName := func(i int) bool {
		return i >= 0 && i < len(text) && text[i] < utf8.RuneSelf &&
			(text[i] == '-' || text[i] == '_' || unicode.In(rune(text[i]), unicode.Letter, unicode.Digit))
	}
	for start := 0; start < len(text); start++ {
		i := strings.Index(text[start:], name)
		if i < 0 {
			break
		}
		start += i
		end := start + len(name)
		dotted := strings.HasSuffix(text[:start], ".") || strings.HasPrefix(text[end:], ".") && inName(end+1)
		if !dotted && !inName(start-1) && !inName(end) {
			return true
		}
	}
	return false
}

func byTime(a, b event) int { return a.at.Compare(b.at) }

// take parses a log message that mentions the group. outer holds the timestamps
// of enclosing records, such as JSON objects, innermost first.
func (l *Log) take(text string, outer []string) {
	if strings.Contains(text, "[Consumer clientId=") { // the most common client line, skipped early for speed
		return
	}
	l.taken++
	end := l.mention.FindStringIndex(text)[1] - 1
	if at := trailer().FindStringIndex(text[end:]); at != nil {
		end += at[0]
	} else {
		end = len(text)
	}
	e, start := parse(l.messages, strings.TrimRight(text[:end], " \r\n"))
	if e == nil {
		if !routine().MatchString(text) && !byClient().MatchString(text) {
			l.Unclear++
		}
		return
	}
	var dated bool
	e.at, dated = l.findTime(slices.Concat([]string{text[:start]}, outer, []string{text[start:]}))
	if !dated {
		l.Unclear++
		l.Undated++
	} else {
		l.Understood++
		l.events = append(l.events, *e)
	}
}

// Notes returns the generations' notes in chronological order. A line that
// appears in several files counts once.
func (l *Log) Notes() []*history.Note {
	slices.SortStableFunc(l.events, byTime)
	c := collector{}
	l.Returns = 0
	var seen map[event]bool // events with the current timestamp
	for i, e := range l.events {
		if i == 0 || !e.at.Equal(l.events[i-1].at) {
			seen = map[event]bool{}
		}
		e.at = e.at.UTC()
		if !seen[e] {
			seen[e] = true
			c.add(&e)
			if e.kind == returned {
				l.Returns++
			}
		}
	}
	l.Unplaced = c.describePending()
	return c.end()
}

var (
	// timestamp matches a date and time. It excludes dates such as 03/02/2026,
	// where the order of day and month is ambiguous.
	timestamp = lazy.Regexp(`(\d{4}[-/.]\d\d[-/.]\d\d|\d\d?[ /-][A-Z][a-z]{2}[ /-]\d{4}|` +
		`\b20\d{6}|\d\d\.\d\d\.\d{4}|[A-Z][a-z]{2} +\d\d?(?:,? \d{4})?)` +
		`(?:[T_:,;\t]|,? +(?:@ )?)(\d\d?:\d\d:\d\d)(?:\.(\d+)|[,:](\d{3,9}))?` +
		`( [AP]M)? ?(Z|UTC|GMT|(?:[A-Z]{2,3}T|MSK|WIB)\b)?([+-]\d\d(?::?\d\d)?\b)?`)
	unixTime   = lazy.Regexp(`^\W*(1\d{9})(?:\.(\d+)|((?:\d{3})*))\b`)
	separators = lazy.Regexp(`[ ,./-]+`)
)

// findTime searches the strings in order for a timestamp. If a string has
// several timestamps, it uses the last, because Docker and syslog put their own
// timestamp before the broker's.
func (l *Log) findTime(texts []string) (time.Time, bool) {
	for _, text := range texts {
		for _, parts := range slices.Backward(timestamp().FindAllStringSubmatch(text, -1)) {
			if at, ok := l.parseTime(parts); ok {
				return at, true
			}
		}
		if parts := unixTime().FindStringSubmatch(text); parts != nil {
			seconds, _ := strconv.ParseInt(parts[1], 10, 64)
			nanos, _ := strconv.ParseInt((parts[2] + parts[3] + "000000000")[:9], 10, 64)
			return time.Unix(seconds, nanos).UTC(), true
		}
	}
	return time.Time{}, false
}

// parseTime converts the submatches of the timestamp pattern to a time, and
// reports whether they form a valid one.
func (l *Log) parseTime(parts []string) (time.Time, bool) {
	// With its separators turned into spaces, a date fits one of few layouts.
	day := separators().ReplaceAllString(parts[1], " ")
	fraction := cmp.Or(parts[3], parts[4], "0")
	meridiem := parts[5]
	text := day + " " + parts[2] + "." + fraction + meridiem
	clock := " 15:04:05"
	if meridiem != "" {
		clock = " 3:04:05 PM"
	}

	// A numeric offset takes precedence. Abbreviations are ambiguous, so one is
	// used only if it means UTC or the log's time zone defines it.
	zone := l.zone
	if offset := strings.ReplaceAll(parts[7], ":", ""); offset != "" {
		text += (offset + "00")[:5] // the minutes are optional
		clock += "-0700"
	} else if name := parts[6]; name == "Z" || name == "UTC" || name == "GMT" {
		zone = time.UTC
	} else if at, err := time.ParseInLocation("MST", name, zone); err == nil && at.Location() == zone {
		text += " " + name
		clock += " MST"
	} else if name != "" {
		l.UnknownZone = name
	}

	for _, date := range []string{"2006 01 02", "20060102", "02 01 2006", "2 Jan 2006", "Jan 2 2006"} {
		if at, err := time.ParseInLocation(date+clock, text, zone); err == nil {
			return at, true
		}
	}

	// Syslog timestamps have no year. Assume the latest year that does not put
	// the time in the future, allowing one day for time zone differences.
	latest := time.Now().AddDate(0, 0, 1)
	for _, year := range []int{latest.Year(), latest.Year() - 1} {
		at, err := time.ParseInLocation("2006 Jan 2"+clock, strconv.Itoa(year)+" "+text, zone)
		if err == nil && at.Before(latest) {
			l.YearAssumed = true
			return at, true
		}
	}
	return time.Time{}, false
}
