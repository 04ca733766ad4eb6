package etcd

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"os"
	"strings"
	"sync"
	"time"
	"unicode/utf16"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

const (
	// loginLimit bounds a login. It takes a quorum, since etcd writes it into raft's
	// log, and a tenth of a second of a CPU, which a starved machine gives late.
	loginLimit = 5 * time.Second
	// tokenAge is how long a token is used: etcd forgets an idle one after five
	// minutes (--auth-token-ttl).
	tokenAge = 4 * time.Minute
	// refusalAge is how long a failed login stands for the next ones.
	refusalAge = 5 * time.Second
)

// session is the user as whom a client asks, where etcd has users with passwords. It
// logs in with the first call that needs it. etcd's own client would do so before it
// has said whether the member is there at all, and wait for a quorum for ever.
type session struct {
	user, password string

	mu    sync.Mutex
	token string
	since time.Time
	// open is true when this etcd wants no user.
	open bool
	// refused is why the last login failed, which is believed for a while.
	refused error
}

// Password reads the password of the user whom files name; empty when they name none.
func Password(files cluster.TLS) (string, error) {
	if files.User == "" {
		return "", nil
	}
	b, err := os.ReadFile(files.PasswordFile)
	if err != nil {
		return "", i18n.Errorf("read the password of etcd's user %s: %w", files.User, err)
	}
	password := strings.TrimRight(withoutMark(b), "\r\n")
	if password == "" {
		return "", i18n.Errorf("read the password of etcd's user %s: %s is empty", files.User, files.PasswordFile)
	}
	return password, nil
}

// withoutMark reads a text that may begin with a byte order mark: Notepad writes one before
// UTF-8, and PowerShell's > writes UTF-16.
func withoutMark(b []byte) string {
	rest, wide := bytes.CutPrefix(b, []byte{0xff, 0xfe})
	if !wide || len(rest)%2 != 0 {
		return strings.TrimPrefix(string(b), "\ufeff")
	}
	units := make([]uint16, len(rest)/2)
	for i := range units {
		units[i] = binary.LittleEndian.Uint16(rest[2*i:])
	}
	return string(utf16.Decode(units))
}

// options give every call the user's token; none where no user is configured.
func (s *session) options() []grpc.DialOption {
	if s.user == "" {
		return nil
	}
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(s.unary), grpc.WithChainStreamInterceptor(s.stream)}
}

func (s *session) unary(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if method == pb.Auth_Authenticate_FullMethodName {
		return invoke(ctx, method, req, reply, cc, opts...)
	}
	token, refused := s.login(ctx, cc)
	err := invoke(with(ctx, token), method, req, reply, cc, opts...)
	if token != "" && (is(err, rpctypes.ErrGRPCInvalidAuthToken) || is(err, rpctypes.ErrGRPCAuthOldRevision)) {
		s.forget(token)
		token, refused = s.login(ctx, cc)
		err = invoke(with(ctx, token), method, req, reply, cc, opts...)
	}
	if refused != nil && is(err, rpctypes.ErrGRPCUserEmpty) {
		return refused
	}
	return err
}

func (s *session) stream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, stream grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	token, _ := s.login(ctx, cc)
	return stream(with(ctx, token), desc, cc, method, opts...)
}

func with(ctx context.Context, token string) context.Context {
	if token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
}

// login gives the token, or none and why. Without one a call is made all the same:
// older etcds tell a stranger how they are.
func (s *session) login(ctx context.Context, cc *grpc.ClientConn) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch age := time.Since(s.since); {
	case s.open, s.token != "" && age < tokenAge:
		return s.token, nil
	case s.refused != nil && age < refusalAge:
		return "", s.refused
	}
	ctx, cancel := context.WithTimeout(ctx, loginLimit)
	defer cancel()
	r, err := pb.NewAuthClient(cc).Authenticate(ctx, &pb.AuthenticateRequest{Name: s.user, Password: s.password})
	s.token, s.since, s.refused = r.GetToken(), time.Now(), nil
	switch {
	case err == nil:
	case is(err, rpctypes.ErrGRPCAuthNotEnabled):
		s.open = true
	case passing(err) && !isUnreached(err):
		s.refused = errors.Join(context.DeadlineExceeded, err) // nobody leads who could take it
	default:
		s.refused = err
	}
	return s.token, s.refused
}

// loginElsewhere gets the token from the first member that gives one:
// a learner takes no login, and knows those of all others through raft's log.
func (c *Client) loginElsewhere(ctx context.Context, files cluster.TLS, all []cluster.Member) bool {
	for _, m := range all {
		other, err := Dial(ctx, m.ClientURLs, files)
		if err != nil {
			continue
		}
		soon, cancel := context.WithTimeout(ctx, readLimit)
		token, _ := other.user.login(soon, other.c.ActiveConnection())
		cancel()
		_ = other.Close()
		if token != "" {
			c.user.mu.Lock()
			defer c.user.mu.Unlock()
			c.user.token, c.user.since, c.user.refused = token, time.Now(), nil
			return true
		}
	}
	return false
}

func (s *session) forget(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.token == token {
		s.token = ""
	}
}

func isUnreached(err error) bool {
	var u unreached
	return errors.As(err, &u)
}
