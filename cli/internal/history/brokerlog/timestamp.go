package brokerlog

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/lazy"
)

var (
	// timestamp leaves out dates such as 03/02/2026, whose order is unknown.
	timestamp = lazy.Regexp(`(\d{4}[-/.]\d\d[-/.]\d\d|\d\d?[ /-][A-Z][a-z]{2}[ /-]\d{4}|` +
		`\b20\d{6}|\d\d\.\d\d\.\d{4}|[A-Z][a-z]{2} +\d\d?(?:,? \d{4})?)` +
		`(?:[T_:,;\t]|,? +(?:@ )?)(\d\d?:\d\d:\d\d)(?:\.(\d+)|[,:](\d{3,9}))?` +
		`( [AP]M)? ?(Z|UTC|GMT|(?:[A-Z]{2,3}T|MSK|WIB)\b)?([+-]\d\d(?::?\d\d)?\b)?`)
	unixTime   = lazy.Regexp(`^\W*(1\d{9})(?:\.(\d+)|((?:\d{3})*))\b`)
	separators = lazy.Regexp(`[ ,./-]+`)
)

// findTime returns the time in the first of the texts that has one. Within a
// text the last wins: Docker or syslog put their time before the broker's own.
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

func (l *Log) parseTime(parts []string) (time.Time, bool) {
	text := separators().ReplaceAllString(parts[1], " ") + " " + parts[2] + "." +
		cmp.Or(parts[3], parts[4], "0") + parts[5]
	clock, zone := " 15:04:05", l.zone
	if parts[5] != "" {
		clock = " 3:04:05 PM"
	}
	if offset := strings.ReplaceAll(parts[7], ":", ""); offset != "" {
		text, clock = text+(offset + "00")[:5], clock+"-0700"
	} else if name := parts[6]; name == "Z" || name == "UTC" || name == "GMT" {
		zone = time.UTC
	} else if at, err := time.ParseInLocation("MST", name, zone); err == nil && at.Location() == zone {
		text, clock = text+" "+name, clock+" MST"
	} else if name != "" {
		l.UnknownZone = name
	}
	for _, date := range []string{"2006 01 02", "20060102", "02 01 2006", "2 Jan 2006", "Jan 2 2006"} {
		if at, err := time.ParseInLocation(date+clock, text, zone); err == nil {
			return at, true
		}
	}
	// Syslog has no year. Take the latest that is not in the future, give or
	// take a time zone.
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
