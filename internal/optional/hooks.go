package optional

import "context"

type supplierKey struct{}

// ForUserData returns a context with which a plugin's Start starts the version that
// supplies user data, and stores its name in version. During an upgrade, that is
// not the latest.
func ForUserData(ctx context.Context, version *string) context.Context {
	return context.WithValue(ctx, supplierKey{}, version)
}

// Supplier returns the pointer that [ForUserData] got, or nil.
func Supplier(ctx context.Context) *string {
	version, _ := ctx.Value(supplierKey{}).(*string)
	return version
}
