package deletions

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Request is a deletion or another write, as recorded in an API server's audit log.
type Request struct {
	At time.Time `json:"at"`
	// User made the request. As is the impersonated user, if any. Program is the client, such as
	// "kubectl/v1.36.0", and Address is its source address.
	User    string `json:"user"`
	As      string `json:"as,omitempty"`
	Program string `json:"program,omitempty"`
	Address string `json:"address,omitempty"`
	// Name is empty if a whole collection was deleted.
	Group     string `json:"group,omitempty"`
	Resource  string `json:"resource"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	// Writes is true for a creation or an edit.
	Writes bool `json:"writes,omitempty"`
}

// Requests are the deletions in the audit log of one host's API server.
type Requests struct {
	// Log is the path of the audit log, or empty if none is written to a file.
	Log  string    `json:"log,omitempty"`
	List []Request `json:"list,omitempty"`
}

// Target is an object that a request is about, or without a name its collection.
type Target struct{ Group, Resource, Namespace, Name string }

// ByTarget returns a function that finds the requests for an object, followed by those for its collection.
func ByTarget(requests []Request) func(Target) []*Request {
	index := map[Target][]*Request{}
	for i, q := range requests {
		if q.Resource == "namespaces" { // the log has a namespace as its own namespace
			q.Namespace = ""
		}
		t := Target{q.Group, q.Resource, q.Namespace, q.Name}
		index[t] = append(index[t], &requests[i])
	}
	return func(t Target) []*Request {
		return slices.Concat(index[t], index[Target{t.Group, t.Resource, t.Namespace, ""}])
	}
}

// auditTail is how many bytes are read from the end of the log, which covers a few minutes on a busy
// API server. maxRequests limits the size of the result.
const (
	auditTail   = 256 << 20
	maxRequests = 20000
)

// Audited returns the deletions since a time from the audit log of this host's API server. root is
// prepended to every path; only tests set it. withWrites adds the creations and edits, except those by Kubernetes.
func Audited(root string, since time.Time, withWrites bool) (Requests, error) {
	programs, err := node.Programs(root)
	for _, p := range programs {
		path := p.Flags["audit-log-path"]
		if p.Name != string(cluster.RoleAPIServer) || path == "" || path == "-" {
			continue
		}
		f, err := os.Open(root + path)
		if err != nil {
			return Requests{Log: path}, i18n.Errorf("read the audit log: %w", err)
		}
		defer f.Close()
		list, err := readRequests(f, since, withWrites)
		return Requests{Log: path, List: list}, err
	}
	return Requests{}, err
}

// readRequests parses the end of an audit log. It skips invalid JSON, because the first line may
// be cut off and the last may still be being written.
func readRequests(f io.ReadSeeker, since time.Time, withWrites bool) ([]Request, error) {
	if end, err := f.Seek(0, io.SeekEnd); err != nil {
		return nil, i18n.Errorf("read the audit log: %w", err)
	} else if _, err := f.Seek(max(0, end-auditTail), io.SeekStart); err != nil {
		return nil, i18n.Errorf("read the audit log: %w", err)
	}
	var out []Request
	for r := bufio.NewReaderSize(f, 1<<16); ; {
		line, err := r.ReadString('\n')
		if strings.Contains(line, `"verb":"delete`) || withWrites && mayBeUserWrite(line) {
			if q, ok := parseRequest(line); ok && !q.At.Before(since) {
				out = append(out, q)
			}
		}
		if errors.Is(err, io.EOF) {
			return out[max(0, len(out)-maxRequests):], nil
		}
		if err != nil {
			return nil, i18n.Errorf("read the audit log: %w", err)
		}
	}
}

func mayBeUserWrite(line string) bool {
	has := func(part string) bool { return strings.Contains(line, part) }
	return slices.ContainsFunc([]string{`"verb":"create"`, `"verb":"update"`, `"verb":"patch"`}, has) &&
		!slices.ContainsFunc([]string{`"resource":"leases"`, `"resource":"events"`, `accessreviews"`, `"resource":"tokenreviews"`, `"username":"system:node:`}, has)
}

// parseRequest parses one line (k8s.io/apiserver/pkg/apis/audit/v1, Event). It returns false unless
// the line records a successful write that was not a dry run.
func parseRequest(line string) (Request, bool) {
	type user struct {
		Username string `json:"username"`
	}
	var e struct {
		Stage     string   `json:"stage"`
		Verb      string   `json:"verb"`
		URI       string   `json:"requestURI"`
		User      user     `json:"user"`
		As        *user    `json:"impersonatedUser"`
		Addresses []string `json:"sourceIPs"`
		Agent     string   `json:"userAgent"`
		Object    struct {
			Resource    string `json:"resource"`
			Namespace   string `json:"namespace"`
			Name        string `json:"name"`
			Group       string `json:"apiGroup"`
			Subresource string `json:"subresource"`
		} `json:"objectRef"`
		Response struct {
			Code int `json:"code"`
		} `json:"responseStatus"`
		Received time.Time `json:"requestReceivedTimestamp"`
	}
	if json.Unmarshal([]byte(line), &e) != nil || e.Stage != "ResponseComplete" || e.Response.Code/100 != 2 ||
		!slices.Contains([]string{"delete", "deletecollection", "create", "update", "patch"}, e.Verb) || strings.Contains(e.URI, "dryRun=") ||
		e.Object.Resource == "" || e.Object.Subresource != "" && e.Object.Subresource != "scale" {
		return Request{}, false
	}
	program, _, _ := strings.Cut(e.Agent, " ")
	q := Request{At: e.Received.UTC(), User: e.User.Username, Program: program, Writes: !strings.HasPrefix(e.Verb, "delete"),
		Group: e.Object.Group, Resource: e.Object.Resource, Namespace: e.Object.Namespace, Name: e.Object.Name}
	if e.As != nil {
		q.As = e.As.Username
	}
	if len(e.Addresses) > 0 {
		q.Address = e.Addresses[0]
	}
	return q, true
}
