package protocol

import (
	"errors"
	"fmt"
)

// Causes of a [DecodeError].
var (
	// ErrTruncated means that a field extends past the end of the data.
	ErrTruncated = errors.New("unexpected end of data")
	// ErrLength means that a length is invalid for its field.
	ErrLength = errors.New("the length is negative")
	// ErrVersion means that the version is negative.
	ErrVersion = errors.New("the version is negative")
	// ErrText means that a name is not UTF-8.
	ErrText = errors.New("the text is not UTF-8")
	// ErrOrder means that tags or label keys are unsorted or repeated.
	ErrOrder = errors.New("out of order")
)

var (
	// ErrLimit means that a value exceeds its format's limits. Encoders and
	// [DecodeUserData] return it.
	ErrLimit = errors.New("limit exceeded")
	// ErrNoMetadata marks a member that joined without metadata. Such a member
	// subscribes to nothing.
	ErrNoMetadata = errors.New("the member sent no metadata")
)

// A DecodeError gives the position and cause of malformed data.
type DecodeError struct {
	Format string // "subscription", "assignment", "sticky user data" or "user data"
	Field  string // such as "topics[3]"
	Offset int    // position of the field, in bytes
	Err    error  // ErrTruncated, ErrLength, ErrVersion, ErrText, ErrOrder or ErrLimit
}

func (e *DecodeError) Error() string {
	return fmt.Sprintf("%s: %s at byte %d: %v", e.Format, e.Field, e.Offset, e.Err)
}

// Unwrap returns e.Err.
func (e *DecodeError) Unwrap() error { return e.Err }
