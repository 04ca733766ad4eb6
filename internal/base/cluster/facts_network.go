package cluster

// NetworkFacts shows why a host cannot reach the others, or they cannot reach it. Only a host on which
// something fails collects them.
type NetworkFacts struct {
	// Dials are its attempts to connect to the other hosts and to the endpoint.
	Dials []Dial `json:"dials,omitempty"`
	// Listening lists the addresses of its own members and API server that accept its connections.
	Listening []string `json:"listening,omitempty"`
	// Blocked lists those of its addresses that its firewall closes to the others.
	Blocked []BlockedPort `json:"blocked,omitempty"`
}

// Port is the purpose of a TCP port.
type Port string

// The ports that the nodes connect to.
const (
	PortPeer     Port = "etcd-peer"
	PortClient   Port = "etcd-client"
	PortAPI      Port = "apiserver"
	PortEndpoint Port = "endpoint"
)

// Dial is one attempt to open a TCP connection.
type Dial struct {
	Port Port `json:"port"`
	// Host is the host that should accept it. It is absent for the endpoint.
	Host string `json:"host,omitempty"`
	// Address is NAME:PORT as configured. Name is its first part, and IP is what that resolves to.
	Address string     `json:"address"`
	Name    string     `json:"name"`
	IP      string     `json:"ip,omitempty"`
	Result  DialResult `json:"result"`
}

// DialResult is the outcome of a Dial.
type DialResult string

// The outcomes of a Dial.
const (
	DialOpen       DialResult = "open"
	DialRefused    DialResult = "refused"
	DialNoRoute    DialResult = "no-route"
	DialUnresolved DialResult = "unresolved"
	DialTimedOut   DialResult = "timed-out"
	// DialUnknown means that the attempt says nothing about the target, as when DNS does not respond in time.
	DialUnknown DialResult = "unknown"
)

// Failed reports whether a connection was tried, and not established.
func (d Dial) Failed() bool { return d.Result != DialOpen && d.Result != DialUnknown }

// BlockedPort is an address that a host's own firewall closes.
type BlockedPort struct {
	Port    Port   `json:"port"`
	Address string `json:"address"`
	// Rule is the rule or policy that rejects or drops the connection.
	Rule string `json:"rule"`
	// Open is a shell command that opens all the ports that this firewall blocks.
	Open string `json:"open"`
}
