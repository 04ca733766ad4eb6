// Package packaging holds the files that a release ships. It embeds those that Salvor installs itself.
package packaging

import _ "embed" // for go:embed

// AgentUnit is the agent's systemd unit.
//
//go:embed salvor-agent.service
var AgentUnit string

// DrillSettings are the additions to AgentUnit that scheduled drills need.
//
//go:embed salvor-agent-drill.conf
var DrillSettings string
