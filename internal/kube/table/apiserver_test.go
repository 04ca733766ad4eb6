package table

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/wait"
)

// server is a real kube-apiserver with a real etcd and all APIs enabled.
type server struct {
	*client.Client
	t *testing.T
}

// alphas lists the feature gates that some kinds need in order to be served.
const alphas = "ClusterTrustBundle=true,PodCertificateRequest=true,GenericWorkload=true,StorageVersionMigrator=true,DRADeviceTaintRules=true,DRAResourcePoolStatus=true"

func newServer(t *testing.T) *server {
	t.Helper()
	return &server{apiserver.Start(t, "--runtime-config=api/all=true", "--feature-gates="+alphas).Client(t), t}
}

// served is a resource that can be listed, in one of its versions.
type served struct {
	group, version, resource, kind string
	namespaced                     bool
}

func (r served) path(namespace string) string {
	path := "/apis/" + r.group + "/" + r.version
	if r.group == "" {
		path = "/api/" + r.version
	}
	if namespace != "" && r.namespaced {
		path += "/namespaces/" + namespace
	}
	return path + "/" + r.resource
}

func (s *server) resources() ([]served, error) {
	var out []served
	for _, root := range []string{"/api", "/apis"} {
		b, err := s.Raw(s.t.Context(), root, "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList")
		if err != nil {
			return nil, err
		}
		var groups struct {
			Items []struct {
				Metadata struct{ Name string }
				Versions []struct {
					Version   string
					Resources []struct {
						Resource, Scope string
						ResponseKind    struct{ Kind string }
						Verbs           []string
					}
				}
			}
		}
		if err := json.Unmarshal(b, &groups); err != nil {
			return nil, err
		}
		for _, g := range groups.Items {
			for _, v := range g.Versions {
				for _, r := range v.Resources {
					if strings.Contains(strings.Join(r.Verbs, " "), "list") {
						out = append(out, served{g.Metadata.Name, v.Version, r.Resource, r.ResponseKind.Kind, r.Scope == "Namespaced"})
					}
				}
			}
		}
	}
	return out, nil
}

// create creates the objects in a file, in order.
func (s *server) create(file string) {
	s.t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		s.t.Fatal(err)
	}
	in := yaml.NewDecoder(bytes.NewReader([]byte(certReplacer(s.t).Replace(string(b)))))
	for {
		var o map[string]any
		if err := in.Decode(&o); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			s.t.Fatalf("%s: %v", file, err)
		}
		if err := s.make(o); err != nil {
			s.t.Errorf("%s: %v", file, err)
		}
	}
}

func (s *server) make(o map[string]any) error {
	status, after := o["status"], o["after"]
	delete(o, "status")
	delete(o, "after")
	version := fmt.Sprint(o["apiVersion"])
	if strings.HasPrefix(version, "example.org/") { // its CRD has no status subresource
		o["status"], status = status, nil
	}
	r, err := s.resource(version, fmt.Sprint(o["kind"]))
	if err != nil {
		return err
	}
	meta := o["metadata"].(map[string]any)
	namespace, _ := meta["namespace"].(string)
	path := r.path(namespace)
	var made map[string]any
	if _, err := s.Do(s.t.Context(), http.MethodPost, path, o, &made); err != nil {
		return err
	}
	path += fmt.Sprintf("/%s", meta["name"])
	if status != nil {
		made["status"] = status
		if _, err := s.Do(s.t.Context(), http.MethodPut, path+"/status", made, nil); err != nil {
			return err
		}
	}
	if after == "delete" {
		_, err = s.Do(s.t.Context(), http.MethodDelete, path, nil, nil)
	}
	return err
}

// resource returns the resource of a kind, waiting for it in case its CRD was just created.
func (s *server) resource(apiVersion, kind string) (served, error) {
	var err error
	for range wait.Attempts() {
		var all []served
		all, err = s.resources()
		for _, r := range all {
			if r.kind == kind && strings.TrimPrefix(r.group+"/"+r.version, "/") == apiVersion {
				return r, nil
			}
		}
	}
	return served{}, errors.Join(fmt.Errorf("%s %s is not served", apiVersion, kind), err)
}

// certReplacer fills in the placeholders for certificates and signing requests.
func certReplacer(t *testing.T) *strings.Replacer {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: "a"}}, private)
	if err != nil {
		t.Fatal(err)
	}
	bare, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, private)
	if err != nil {
		t.Fatal(err)
	}
	ca := &x509.Certificate{SerialNumber: big.NewInt(1), IsCA: true, BasicConstraintsValid: true, NotAfter: time.Now().Add(time.Hour)}
	authority, err := x509.CreateCertificate(rand.Reader, ca, ca, public, private)
	if err != nil {
		t.Fatal(err)
	}
	inPEM := func(kind string, b []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b}))
	}
	return strings.NewReplacer(
		"${requestPEM}", base64.StdEncoding.EncodeToString([]byte(inPEM("CERTIFICATE REQUEST", request))),
		"${requestDER}", base64.StdEncoding.EncodeToString(bare),
		"${authority}", strings.ReplaceAll(inPEM("CERTIFICATE", authority), "\n", `\n`))
}
