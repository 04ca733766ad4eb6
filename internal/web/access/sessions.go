package access

import (
	"crypto/rand"
	"crypto/sha256"
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// How long a link and a session are valid. An open page polls, so there is no idle timeout.
const (
	LinkLifetime    = 15 * time.Minute
	SessionLifetime = 12 * time.Hour
	// repeatLifetime is how long the page that has used a link can use it again.
	repeatLifetime = 30 * time.Second
)

// A busy tab sends a request every 750 ms, so these limits allow for many tabs.
const (
	requestsPerSecond = 20
	requestBurst      = 100
)

// grant is what the secret of a link or a session permits.
type grant struct {
	mayAct   bool
	expires  time.Time
	requests *rate.Limiter
}

func newGrant(mayAct bool, lifetime time.Duration) grant {
	// Round removes the monotonic clock, which stops while a laptop sleeps.
	return grant{mayAct, time.Now().Round(0).Add(lifetime), rate.NewLimiter(requestsPerSecond, requestBurst)}
}

func (g grant) valid() bool { return time.Now().Before(g.expires) }

// grants stores grants by the hash of their secret, so the duration of a lookup reveals no secret.
type grants struct {
	mu     sync.Mutex
	byHash map[[sha256.Size]byte]grant
}

func (s *grants) add(g grant) (secret string) {
	secret = rand.Text()
	s.put(secret, g)
	return secret
}

func (s *grants) put(secret string, g grant) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byHash == nil {
		s.byHash = map[[sha256.Size]byte]grant{}
	}
	maps.DeleteFunc(s.byHash, func(_ [sha256.Size]byte, old grant) bool { return !old.valid() })
	s.byHash[sha256.Sum256([]byte(secret))] = g
}

// find returns the grant of a secret, and removes it if consume is set.
func (s *grants) find(secret string, consume bool) (_ grant, valid bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	hash := sha256.Sum256([]byte(secret))
	g := s.byHash[hash]
	if consume {
		delete(s.byHash, hash)
	}
	return g, g.valid()
}
