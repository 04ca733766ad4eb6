package cri

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"testing"

	"google.golang.org/grpc"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// runtime responds as an old containerd does.
type runtime struct {
	cri.UnimplementedRuntimeServiceServer
}

func (runtime) Version(context.Context, *cri.VersionRequest) (*cri.VersionResponse, error) {
	return &cri.VersionResponse{RuntimeName: "containerd", RuntimeVersion: "1.5.11"}, nil
}

func (runtime) ListContainers(context.Context, *cri.ListContainersRequest) (*cri.ListContainersResponse, error) {
	return &cri.ListContainersResponse{Containers: []*cri.Container{{Id: "1", Labels: map[string]string{labelContainer: "etcd"}, State: cri.ContainerState_CONTAINER_RUNNING}}}, nil
}

// TestRuntimesBeforeV1 checks the fallback to v1alpha2, and that a runtime without any CRI yields ErrNoCRI.
func TestRuntimesBeforeV1(t *testing.T) {
	serve := func(services ...string) string {
		socket := filepath.Join(t.TempDir(), "s")
		l, err := net.Listen("unix", socket)
		if err != nil {
			t.Fatal(err)
		}
		s := grpc.NewServer()
		for _, name := range services {
			desc := cri.RuntimeService_ServiceDesc
			desc.ServiceName = name
			s.RegisterService(&desc, runtime{})
		}
		go func() { _ = s.Serve(l) }()
		t.Cleanup(s.Stop)
		return socket
	}
	for _, version := range []string{"runtime.v1.RuntimeService", "runtime.v1alpha2.RuntimeService"} {
		c, err := Dial(t.Context(), serve(version))
		if err != nil {
			t.Fatalf("%s: %v", version, err)
		}
		defer c.Close()
		if all, err := c.Containers(t.Context(), Pod{"kube-system", "etcd-cp-1"}); err != nil || len(all) != 1 || all[0].Name != "etcd" || c.Version != "1.5.11" {
			t.Errorf("%s: %+v, %v", version, all, err)
		}
	}
	if _, err := Dial(t.Context(), serve()); !errors.Is(err, ErrNoCRI) {
		t.Errorf("without a CRI: got %v, want ErrNoCRI", err)
	}
}
