package cluster

import (
	"strconv"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ID is an etcd cluster or member ID. In text and JSON it is lower-case
// hexadecimal without a prefix, as etcdctl prints it: a JSON number would be
// rounded by every reader that uses float64.
type ID uint64

// String returns the ID in hexadecimal.
func (id ID) String() string { return strconv.FormatUint(uint64(id), 16) }

// MarshalText returns the ID in hexadecimal, for JSON and YAML.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText parses a hexadecimal ID.
func (id *ID) UnmarshalText(b []byte) error {
	v, err := strconv.ParseUint(string(b), 16, 64)
	if err != nil {
		if d, derr := strconv.ParseUint(string(b), 10, 64); derr == nil {
			return i18n.Errorf("invalid ID %q: %w", b, ID(d).decimalError())
		}
		return i18n.Errorf("invalid ID %q: not a hexadecimal 64-bit number", b)
	}
	*id = ID(v)
	return nil
}

// decimalError returns the error for an ID that was written in decimal. It has the hexadecimal form,
// unless the number appears to have been rounded.
func (id ID) decimalError() error {
	if id >= 1<<53 && id%1000 == 0 {
		return i18n.Errorf("it is decimal and appears to have been rounded to floating point, as jq does, so it may match no member; use the hexadecimal ID from etcdctl's table")
	}
	return i18n.Errorf("it is decimal, but IDs are hexadecimal: %s", id)
}

// ReadDecimalID parses an ID written in decimal, as in etcdctl's JSON output. It returns false for
// any other text. It also returns an error if the number ends in three zeros, because it was then
// almost certainly rounded to a float64; only one exact ID in a thousand ends that way.
func ReadDecimalID(text string) (ID, bool, error) {
	v, err := strconv.ParseUint(text, 10, 64)
	if err != nil || v < 1<<53 {
		return 0, false, nil
	}
	if id := ID(v); id%1000 == 0 {
		return id, true, id.decimalError()
	}
	return ID(v), true, nil
}

// Unrounded returns the known ID that a float64 parser (jq, JavaScript) would round to id, as it
// rounds 18051144144060470833 to 18051144144060471000. It returns false if id itself is known, or
// unless exactly one ID matches.
func (id ID) Unrounded(known []ID) (ID, bool) {
	var found []ID
	for _, k := range known {
		if k == id {
			return 0, false
		}
		if float64(k) == float64(id) {
			found = append(found, k)
		}
	}
	if len(found) != 1 {
		return 0, false
	}
	return found[0], true
}
