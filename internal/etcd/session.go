package etcd

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/userfile"
)

const (
	// loginTimeout limits a login. Logging in needs a quorum, because it goes through raft, and about
	// 0.1 s of CPU time, which can take much longer on an overloaded host.
	loginTimeout = 5 * time.Second
	// tokenAge is how long a token is used. etcd expires an idle one after five minutes
	// (--auth-token-ttl).
	tokenAge = 4 * time.Minute
	// failureAge is how long a failed login is remembered instead of retried.
	failureAge = 5 * time.Second
)

// session authenticates a client with a user name and password. It logs in lazily, on the first call.
// etcd's own client would log in up front, before reporting whether the member is even reachable, and
// would wait forever for a quorum.
type session struct {
	user, password string

	mu        sync.Mutex
	token     string
	loginTime time.Time
	// authDisabled is true if this etcd does not have auth enabled.
	authDisabled bool
	// loginErr is the error of the last login. It is reused for failureAge.
	loginErr error
}

// Password reads the configured user's password file. It returns "" if no user is configured.
func Password(files cluster.TLS) (string, error) {
	if files.User == "" {
		return "", nil
	}
	b, err := os.ReadFile(files.PasswordFile)
	if err != nil {
		return "", i18n.Errorf("read the password of etcd user %s: %w", files.User, err)
	}
	password := strings.TrimRight(string(userfile.Decode(b)), "\r\n")
	if password == "" {
		return "", i18n.Errorf("read the password of etcd user %s: %s is empty", files.User, files.PasswordFile)
	}
	return password, nil
}

// options returns the dial options that add the user's token to every call, or nil without a user.
func (s *session) options() []grpc.DialOption {
	if s.user == "" {
		return nil
	}
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(s.unary), grpc.WithChainStreamInterceptor(s.stream)}
}

// unary adds the token to a call. If etcd rejects the token as stale, it logs in again and retries once.
func (s *session) unary(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if method == pb.Auth_Authenticate_FullMethodName {
		return invoke(ctx, method, req, reply, cc, opts...)
	}
	token, loginErr := s.login(ctx, cc)
	err := invoke(withToken(ctx, token), method, req, reply, cc, opts...)
	if token != "" && isEtcdError(err, rpctypes.ErrGRPCInvalidAuthToken, rpctypes.ErrGRPCAuthOldRevision) {
		s.forget(token)
		token, loginErr = s.login(ctx, cc)
		err = invoke(withToken(ctx, token), method, req, reply, cc, opts...)
	}
	if loginErr != nil && isEtcdError(err, rpctypes.ErrGRPCUserEmpty) {
		return loginErr
	}
	return err
}

func (s *session) stream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, stream grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	token, _ := s.login(ctx, cc)
	return stream(withToken(ctx, token), desc, cc, method, opts...)
}

func withToken(ctx context.Context, token string) context.Context {
	if token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
}

// login returns a token, or "" and the reason. Callers make their request even without a token,
// because older etcd versions report their status to unauthenticated clients.
func (s *session) login(ctx context.Context, cc *grpc.ClientConn) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	age := time.Since(s.loginTime)
	switch {
	case s.authDisabled, s.token != "" && age < tokenAge:
		return s.token, nil
	case s.loginErr != nil && age < failureAge:
		return "", s.loginErr
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	r, err := pb.NewAuthClient(cc).Authenticate(ctx, &pb.AuthenticateRequest{Name: s.user, Password: s.password})
	s.token, s.loginTime, s.loginErr = r.GetToken(), time.Now(), nil
	switch {
	case err == nil:
	case isEtcdError(err, rpctypes.ErrGRPCAuthNotEnabled):
		s.authDisabled = true
	case isTransient(err) && !isUnreachable(err):
		s.loginErr = errors.Join(context.DeadlineExceeded, err) // there is no leader to process the login
	default:
		s.loginErr = err
	}
	return s.token, s.loginErr
}

// loginElsewhere obtains a token from the first member that issues one. A learner rejects logins, but
// accepts other members' tokens, which it receives through raft.
func (c *Client) loginElsewhere(ctx context.Context, files cluster.TLS, peers []cluster.Member) bool {
	for _, m := range peers {
		other, err := Dial(ctx, m.ClientURLs, files)
		if err != nil {
			continue
		}
		loginCtx, cancel := context.WithTimeout(ctx, readTimeout)
		token, _ := other.session.login(loginCtx, other.etcd.ActiveConnection())
		cancel()
		_ = other.Close()
		if token != "" {
			c.session.mu.Lock()
			defer c.session.mu.Unlock()
			c.session.token, c.session.loginTime, c.session.loginErr = token, time.Now(), nil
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

func isUnreachable(err error) bool {
	var u unreachableError
	return errors.As(err, &u)
}
