package cluster

import (
	"cmp"
	"math"
	"slices"
)

// Hooks are operator-defined commands that act on hosts. Each is a program and its arguments, in
// which {node}, {address}, {zone} and {providerID} are replaced with the affected host's values.
type Hooks struct {
	// Host is the host on which the hooks run. It defaults to a host with an API server.
	Host string `json:"host,omitempty" yaml:"host,omitempty"`
	// Fence powers a host off. It must exit with status 0 only once the host is off.
	Fence []string `json:"fence,omitempty" yaml:"fence,omitempty"`
	// PowerOn powers a host on. It is repeated until the host responds.
	PowerOn []string `json:"powerOn,omitempty" yaml:"powerOn,omitempty"`
	// Replace requests a new host to replace a lost one.
	Replace []string `json:"replace,omitempty" yaml:"replace,omitempty"`
	// CreateVolume creates a disk from {snapshot} in {zone}, and prints its ID. If it is repeated with
	// the same {volume}, it must print the same disk.
	CreateVolume []string `json:"createVolume,omitempty" yaml:"createVolume,omitempty"`
}

// ApplicationKind selects how an application is checked.
type ApplicationKind string

// The supported application kinds.
const (
	AppPostgreSQL ApplicationKind = "postgresql"
	AppMySQL      ApplicationKind = "mysql"
	AppMariaDB    ApplicationKind = "mariadb"
	AppHTTP       ApplicationKind = "http"
	AppCommand    ApplicationKind = "command"
)

// Application is a workload that must be healthy after a recovery.
type Application struct {
	Name string          `json:"name" yaml:"name"`
	Kind ApplicationKind `json:"kind" yaml:"kind"`
	// Namespace and Selector select its pods. Every pod is checked.
	Namespace string `json:"namespace" yaml:"namespace"`
	Selector  string `json:"selector" yaml:"selector"`
	// Container is the container to run the check in. It defaults to the pod's default container.
	Container string `json:"container,omitempty" yaml:"container,omitempty"`
	// Port and Path are the address that kind "http" requests. Command is what kind "command" runs.
	Port    int      `json:"port,omitempty" yaml:"port,omitempty"`
	Path    string   `json:"path,omitempty" yaml:"path,omitempty"`
	Command []string `json:"command,omitempty" yaml:"command,omitempty"`
	// Want is a string that the response must contain.
	Want string `json:"want,omitempty" yaml:"want,omitempty"`
	// Timeout limits the check of one pod. The default is 5m.
	Timeout Duration `json:"timeout,omitzero" yaml:"timeout,omitempty"`
	// Priority orders the applications, with 1 first and unset last. Owner is the person to contact.
	Priority int    `json:"priority,omitempty" yaml:"priority,omitempty"`
	Owner    string `json:"owner,omitempty" yaml:"owner,omitempty"`
}

// ApplicationsByPriority returns the applications, most important first.
func (c Config) ApplicationsByPriority() []Application {
	return slices.SortedStableFunc(slices.Values(c.Applications), func(a, b Application) int {
		return cmp.Compare(cmp.Or(a.Priority, math.MaxInt), cmp.Or(b.Priority, math.MaxInt))
	})
}

// Watch configures periodic diagnosis by the agents.
type Watch struct {
	// Every is the interval between observations. If it is unset, the agents do not diagnose.
	Every Duration `json:"every,omitzero" yaml:"every,omitempty"`
}

// WebhookFormat selects the payload format of an alert webhook.
type WebhookFormat string

// The supported webhook formats.
const (
	Alertmanager WebhookFormat = "alertmanager"
	Slack        WebhookFormat = "slack"
	DingTalk     WebhookFormat = "dingtalk"
	Feishu       WebhookFormat = "feishu"
	WeCom        WebhookFormat = "wecom"
	Teams        WebhookFormat = "teams"
	PagerDuty    WebhookFormat = "pagerduty"
)

// Runbook holds the information for the runbook that Salvor cannot discover.
type Runbook struct {
	// Keep makes each backup store the runbook on all targets, unencrypted.
	Keep bool `json:"keep,omitempty" yaml:"keep,omitempty"`
	// KeyPlace describes where the key that decrypts the backups is kept.
	KeyPlace string    `json:"keyPlace,omitempty" yaml:"keyPlace,omitempty"`
	Contacts []Contact `json:"contacts,omitempty" yaml:"contacts,omitempty"`
}

// Contact is a person to call during an outage.
type Contact struct {
	Name  string `json:"name" yaml:"name"`
	Role  string `json:"role,omitempty" yaml:"role,omitempty"`
	Reach string `json:"reach" yaml:"reach"`
	// After is how long an outage must last before this person is called.
	After Duration `json:"after,omitzero" yaml:"after,omitempty"`
}
