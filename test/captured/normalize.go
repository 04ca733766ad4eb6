package captured

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"regexp"
	"sort"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/redact"
)

// fixtureTime returns the observation time that all fixtures use.
func fixtureTime() time.Time { return time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC) }

// normalize replaces the details that depend on where and when the facts were gathered: paths,
// names, addresses, ports, PIDs, cluster and member IDs, and times. Equal values stay equal, and
// the intervals between times are preserved.
func normalize(f cluster.Facts, w Options) (cluster.Facts, error) {
	normalizeHosts(&f)
	b, err := json.Marshal(f)
	if err != nil {
		return f, err
	}
	text := string(b)
	for _, r := range replacements(f, w.Names) {
		text = strings.ReplaceAll(text, r.from, r.to)
	}
	text = shiftTimes(text, f.At)
	text = renumber(text, `127\.0\.0\.1:\d{4,5}`, func(i int) string { return fmt.Sprintf("127.0.0.1:%d", 10001+i) })
	text = renumber(text, `-port=\d{4,5}`, func(i int) string { return fmt.Sprintf("-port=%d", 20001+i) })
	known := etcdIDs(reflect.ValueOf(f))
	text = renumberIf(text, `\b[0-9a-f]{12,16}\b`, func(s string) bool { return known[s] }, func(i int) string { return fmt.Sprintf("%x", uint64(0xe7cd)<<48+uint64(i)+1) })
	text = renumberUIDs(text)
	if text, err = redactStrings(text); err != nil {
		return f, err
	}
	var out cluster.Facts
	return out, json.Unmarshal([]byte(text), &out)
}

// normalizeHosts replaces PIDs with small numbers, and the local hostname with a placeholder.
func normalizeHosts(f *cluster.Facts) {
	next := 1000
	own, err := os.Hostname()
	for i := range f.Hosts {
		h := &f.Hosts[i]
		if r := &h.Reached.Value; err == nil && r.Hostname == own {
			r.Hostname = "machine"
		}
		for j := range h.Members {
			if p := &h.Members[j].Process.Value; p.PID != 0 {
				next++
				p.PID = next
			}
		}
		for name, seen := range h.Node.Kubernetes.Value.Running.Value {
			seen.PID = 1
			h.Node.Kubernetes.Value.Running.Value[name] = seen
		}
	}
}

type replacement struct{ from, to string }

// replacements returns the literal strings to replace, longest first.
func replacements(f cluster.Facts, given map[string]string) []replacement {
	var out []replacement
	for from, to := range given {
		out = append(out, replacement{from, to})
	}
	if host, err := os.Hostname(); err == nil && len(host) > 3 {
		out = append(out, replacement{host, "machine"})
	}
	seen := map[string]bool{}
	for _, h := range f.Hosts {
		for _, a := range h.Node.Addresses.Value {
			if ip, err := netip.ParseAddr(a); err == nil && !seen[a] && !isFixedAddress(ip) {
				seen[a] = true
				to := fmt.Sprintf("192.0.2.%d", len(seen))
				if ip.Is6() {
					to = fmt.Sprintf("2001:db8::%x", len(seen))
				}
				out = append(out, replacement{a, to})
			}
		}
	}
	sort.Slice(out, func(i, j int) bool {
		if len(out[i].from) != len(out[j].from) {
			return len(out[i].from) > len(out[j].from)
		}
		return out[i].from < out[j].from
	})
	return out
}

// isFixedAddress reports whether an address is the same wherever the lab runs.
func isFixedAddress(ip netip.Addr) bool {
	for _, p := range []string{"127.0.0.0/8", "10.77.0.0/24", "10.96.0.0/12", "10.244.0.0/16"} {
		if netip.MustParsePrefix(p).Contains(ip) {
			return true
		}
	}
	return ip.IsLoopback() || ip.IsUnspecified()
}

// shiftTimes shifts every timestamp in text by the offset that moves from to fixtureTime.
func shiftTimes(text string, from time.Time) string {
	by := fixtureTime().Sub(from)
	iso := regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)`)
	text = iso.ReplaceAllStringFunc(text, func(s string) string {
		t, err := time.Parse(time.RFC3339Nano, s)
		if err != nil || t.Year() < 1990 {
			return s
		}
		return t.Add(by).UTC().Truncate(time.Millisecond).Format(time.RFC3339Nano)
	})
	// klog timestamps have no year or time zone, so use the observation's year and the local zone.
	klog := regexp.MustCompile(`\b([IWEF])(\d{4} \d\d:\d\d:\d\d\.\d{6})`)
	return klog.ReplaceAllStringFunc(text, func(s string) string {
		t, err := time.ParseInLocation("2006 0102 15:04:05.000000", fmt.Sprintf("%d %s", from.Year(), s[1:]), time.Local)
		if err != nil {
			return s
		}
		return s[:1] + t.Add(by).UTC().Format("0102 15:04:05.000000")
	})
}

// renumber replaces each distinct match of a pattern with a numbered placeholder.
func renumber(text, form string, to func(i int) string) string {
	return renumberIf(text, form, func(string) bool { return true }, to)
}

func renumberIf(text, form string, wanted func(string) bool, to func(i int) string) string {
	given := map[string]string{}
	return regexp.MustCompile(form).ReplaceAllStringFunc(text, func(s string) string {
		if !wanted(s) {
			return s
		}
		if given[s] == "" {
			given[s] = to(len(given))
		}
		return given[s]
	})
}

// renumberUIDs replaces Kubernetes UIDs with placeholders. A UID is kept if its first eight
// characters appear on their own elsewhere, because the two must still match.
func renumberUIDs(text string) string {
	short := func(s string) bool { return strings.Contains(text, `"`+s[:8]+`"`) }
	return renumberIf(text, `\b[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\b`, func(s string) bool { return !short(s) },
		func(i int) string { return fmt.Sprintf("%08x-0000-4000-8000-000000000000", i+1) })
}

// etcdIDs returns the cluster and member IDs in the facts. It omits the default IDs that every
// restore without --name produces.
func etcdIDs(v reflect.Value) map[string]bool {
	out := map[string]bool{}
	var walk func(v reflect.Value)
	walk = func(v reflect.Value) {
		switch v.Kind() {
		case reflect.Struct:
			for i := range v.NumField() {
				walk(v.Field(i))
			}
		case reflect.Slice, reflect.Array:
			for i := range v.Len() {
				walk(v.Index(i))
			}
		case reflect.Map:
			for _, k := range v.MapKeys() {
				walk(v.MapIndex(k))
			}
		case reflect.Pointer, reflect.Interface:
			if !v.IsNil() {
				walk(v.Elem())
			}
		case reflect.Uint64:
			if v.Type() == reflect.TypeFor[cluster.ID]() {
				out[cluster.ID(v.Uint()).String()] = true
			}
		}
	}
	walk(v)
	delete(out, "8e9e05c52164694d")
	delete(out, "cdf818194e3a8c32")
	return out
}

// marshalCompact encodes a fixture without its empty values. It decodes to the same fixture.
func marshalCompact(f Fixture) ([]byte, error) {
	b, err := json.Marshal(f)
	if err != nil {
		return nil, err
	}
	in := json.NewDecoder(bytes.NewReader(b))
	in.UseNumber()
	var doc any
	if err := in.Decode(&doc); err != nil {
		return nil, err
	}
	doc, _ = prune(doc)
	return json.MarshalIndent(doc, "", " ")
}

// prune removes empty values from objects, and reports whether anything is left.
func prune(v any) (any, bool) {
	switch v := v.(type) {
	case nil:
		return nil, false
	case bool:
		return v, v
	case string:
		return v, v != "" && v != "0001-01-01T00:00:00Z"
	case json.Number:
		return v, v != "0"
	case []any:
		for i := range v {
			v[i], _ = prune(v[i]) // keep empty elements, so that indexes do not shift
		}
		return v, len(v) > 0
	case map[string]any:
		for k := range v {
			if x, ok := prune(v[k]); ok {
				v[k] = x
			} else {
				delete(v, k)
			}
		}
		return v, len(v) > 0
	}
	return v, true
}

// redactStrings removes secrets from every string in a JSON document.
func redactStrings(text string) (string, error) {
	in := json.NewDecoder(strings.NewReader(text))
	in.UseNumber()
	var doc any
	if err := in.Decode(&doc); err != nil {
		return "", err
	}
	var walk func(v any) any
	walk = func(v any) any {
		switch v := v.(type) {
		case string:
			return string(redact.Secrets([]byte(v)))
		case []any:
			for i := range v {
				v[i] = walk(v[i])
			}
		case map[string]any:
			for k := range v {
				v[k] = walk(v[k])
			}
		}
		return v
	}
	var b bytes.Buffer
	err := json.NewEncoder(&b).Encode(walk(doc))
	return b.String(), err
}
