// Package nullable converts the nullable strings of Kafka's messages, for
// fields in which null and the empty string mean the same.
package nullable

// Of returns a pointer to text, or nil if text is empty.
func Of(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

// Text returns the string that field points to, or "" if field is nil.
func Text(field *string) string {
	if field == nil {
		return ""
	}
	return *field
}
