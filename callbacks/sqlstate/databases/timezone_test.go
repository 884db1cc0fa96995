package databases

import (
	"errors"
	"fmt"
	"regexp"
	"testing"

	"github.com/assignkit/assignkit/callbacks/sqlstate"
)

var zones = []string{"America/Los_Angeles", "UTC", "Asia/Tokyo"}

// inZone returns the database as sessions in a time zone see it.
func (db *database) inZone(t *testing.T, zone string) *database {
	zoned := *db
	zoned.dsn += " timezone=" + zone
	zoned.DB = zoned.connect(t)
	return &zoned
}

// claim has a new member claim orders-0.
func (db *database) claim(t *testing.T) *sqlstate.Member {
	m := db.store(t, sqlstate.Config{}).Member()
	assignWithSeek(t, m)
	return m
}

// claimAsOlderMember claims orders-0 as a member that stores no time in UTC.
func (db *database) claimAsOlderMember(t *testing.T) {
	db.exec(t, "UPDATE assignkit_offsets SET epoch = epoch + 1, member = 'older', claimed_at = CURRENT_TIMESTAMP")
}

// backUp returns a function that undoes all later claims.
func (db *database) backUp(t *testing.T) (restore func()) {
	db.exec(t, "DROP TABLE IF EXISTS backup; CREATE TABLE backup AS SELECT * FROM assignkit_offsets")
	return func() {
		db.exec(t, "DELETE FROM assignkit_offsets; INSERT INTO assignkit_offsets SELECT * FROM backup")
	}
}

// wantOwner checks whether a member whose claim may be lost gets to write.
func wantOwner(t *testing.T, m *sqlstate.Member, want bool) {
	t.Helper()
	err := m.Do(t.Context(), span(0, 0, 1), nothing)
	if _, restored := errors.AsType[*sqlstate.BehindError](err); restored {
		err = m.Do(t.Context(), span(0, 0, 1), nothing)
	}

	if want && err != nil {
		t.Errorf("the latest owner got %v, want no error", err)
	}
	if !want && !errors.Is(err, sqlstate.ErrFenced) {
		t.Errorf("a former owner got %v, want ErrFenced", err)
	}
}

func TestLostClaimsAcrossTimeZones(t *testing.T) {
	db := openPostgreSQL(t)
	db.store(t, sqlstate.Config{})
	for _, ownZone := range zones {
		for _, otherZone := range zones {
			t.Run(fmt.Sprintf("%s beside %s", ownZone, otherZone), func(t *testing.T) {
				db.exec(t, "DELETE FROM assignkit_offsets")
				own := db.inZone(t, ownZone)
				other := db.inZone(t, otherZone)

				// The row goes back to an earlier owner's claim.
				other.claim(t)
				restore := db.backUp(t)
				owner := own.claim(t)
				restore()
				wantOwner(t, owner, true)

				// The latest owner has a lower epoch than a former one.
				db.exec(t, "UPDATE assignkit_offsets SET next_offset = NULL")
				restore = db.backUp(t)
				other.claim(t)
				former := other.claim(t)
				restore()
				owner = own.claim(t)
				wantOwner(t, former, false)
				wantOwner(t, owner, true)
			})
		}
	}
}

// Older members compare claimed_at, in their sessions' time zone.
func TestLostClaimsBesideOlderMembers(t *testing.T) {
	server := openPostgreSQL(t)
	server.store(t, sqlstate.Config{})
	for _, zone := range zones {
		t.Run(zone, func(t *testing.T) {
			db := server.inZone(t, zone)
			db.exec(t, "DELETE FROM assignkit_offsets")
			db.claim(t)
			const local = "SELECT count(*) FROM assignkit_offsets" +
				" WHERE claimed_at BETWEEN LOCALTIMESTAMP - INTERVAL '1 hour' AND LOCALTIMESTAMP"
			if got := db.number(t, local); got != 1 {
				t.Errorf("got %d rows whose claimed_at is in local time, want 1", got)
			}

			db.claimAsOlderMember(t)
			restore := db.backUp(t)
			owner := db.claim(t)
			restore()
			wantOwner(t, owner, true)

			restore = db.backUp(t)
			db.claim(t)
			former := db.claim(t)
			restore()
			db.claimAsOlderMember(t)
			wantOwner(t, former, false)
		})
	}
}

// Older members find the ids at the end of the member column.
func TestClaimTimePrecedesTheIDs(t *testing.T) {
	db := openPostgreSQL(t)
	a := assignment(orders(0))
	a.ClusterID = "c"
	a.TopicIDs = map[string][16]byte{"orders": {1}}
	if err := db.store(t, sqlstate.Config{}).Member().Assigned(t.Context(), a); err != nil {
		t.Fatal(err)
	}

	var got string
	if err := db.QueryRow("SELECT member FROM assignkit_offsets").Scan(&got); err != nil {
		t.Fatal(err)
	}
	want := regexp.MustCompile(`^m claimed=[-0-9]{10}T[:.0-9]{15}Z cluster-id=c topic-id=\S{22}$`)
	if !want.MatchString(got) {
		t.Errorf("member = %q, want %v", got, want)
	}
}
