// Package headrace adds and runs Headrace jobs through the HTTP gateway. The manual is
// docs/guides/gateway-libraries.md.
//
// Parameters, results and checkpoints arrive as nil, bool, int64, uint64 (only above the range of
// int64), float64, string, []byte, time.Time, Extension, []any and map[string]any. You can also
// send other numbers, slices, maps, pointers and structs. A struct's json tags name its fields.
package headrace

// Version is the release of Headrace that this module belongs to.
const Version = "0.7.0"
