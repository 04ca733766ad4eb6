package fault

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
)

// raiseAlarm raises the NOSPACE alarm for a member, as etcd does when its quota is exceeded. All
// members then reject writes.
func raiseAlarm() Fault {
	alarm := func(ctx context.Context, s *Env, m machine.Machine, action pb.AlarmRequest_AlarmAction) error {
		return s.callEtcd(ctx, m, func(ctx context.Context, conn *grpc.ClientConn) error {
			c := pb.NewMaintenanceClient(conn)
			status, err := c.Status(ctx, &pb.StatusRequest{})
			if err != nil {
				return err
			}
			_, err = c.Alarm(ctx, &pb.AlarmRequest{Action: action, Alarm: pb.AlarmType_NOSPACE, MemberID: status.Header.MemberId})
			return err
		})
	}
	return Fault{
		Name:        "raise-alarm",
		Description: "raise etcd's NOSPACE alarm for a member, as if its quota were exceeded",
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			return map[string]string{}, alarm(ctx, s, m, pb.AlarmRequest_ACTIVATE) // return notes even on error: a request that timed out may have been applied
		},
		Heal: func(ctx context.Context, s *Env, m machine.Machine, _ map[string]string) error {
			return alarm(ctx, s, m, pb.AlarmRequest_DEACTIVATE)
		},
	}
}

// callEtcd runs call with a connection to a machine's member.
func (s *Env) callEtcd(ctx context.Context, m machine.Machine, call func(context.Context, *grpc.ClientConn) error) error {
	dir := s.root(m, "etc/kubernetes/pki/etcd")
	ca, cert, key := "ca.crt", "healthcheck-client.crt", "healthcheck-client.key"
	switch s.Lab.Layout {
	case state.K3s:
		dir = s.root(m, k3s.ServerDir+"/tls/etcd")
		ca, cert, key = "server-ca.crt", "client.crt", "client.key"
	case "external":
		dir = s.root(m, "etc/ssl/etcd/ssl")
		ca, cert, key = "ca.pem", "node-"+m.Name+".pem", "node-"+m.Name+"-key.pem"
	}
	tls, err := transport.TLSInfo{TrustedCAFile: filepath.Join(dir, ca), CertFile: filepath.Join(dir, cert), KeyFile: filepath.Join(dir, key)}.ClientConfig()
	if err != nil {
		return err
	}
	conn, err := grpc.NewClient(m.Addr+":2379", grpc.WithTransportCredentials(credentials.NewTLS(tls)), grpc.WithNoProxy())
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	if err := call(ctx, conn); err != nil {
		return fmt.Errorf("call etcd on %s: %w", m.Name, err)
	}
	return nil
}
