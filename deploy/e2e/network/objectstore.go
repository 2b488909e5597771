package network

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"dengbei/node/client/launch"
	"dengbei/node/config"
)

// EnvWeed names SeaweedFS's program, where it is not on PATH as weed.
const EnvWeed = "DENGBEI_WEED"

// storeDomain is the name below which the store serves virtual-hosted buckets. It does not resolve.
const storeDomain = "s3.test"

// ObjectStore is a SeaweedFS or MinIO server on loopback, with one bucket that is reached through a [Link], or (SeaweedFS only) directly over TLS.
type ObjectStore struct {
	Link              *Link
	Endpoint, Bucket  string
	AccessKey, Secret string

	program, dir string
	isMinIO      bool
	ports        []int
	launcher     *launch.Launcher
	server       *exec.Cmd
}

// The indexes of an ObjectStore's ports. Each of the first four has one for gRPC behind it.
const (
	masterPort = 2 * iota
	volumePort
	filerPort
	s3Port
	linkPort
	tlsPort
	storePorts
)

// NewObjectStore starts a server that ends with the test, or returns nil if SeaweedFS is not installed. [ObjectStore.Await] waits for it.
func NewObjectStore(t testing.TB) *ObjectStore {
	t.Helper()
	return newObjectStore(t, EnvWeed, "weed")
}

func newObjectStore(t testing.TB, env, name string) *ObjectStore {
	t.Helper()
	program, err := exec.LookPath(os.Getenv(env))
	if err != nil {
		if program, err = exec.LookPath(name); err != nil {
			return nil
		}
	}
	s := &ObjectStore{Bucket: "archive", AccessKey: rand.Text(), Secret: rand.Text(), program: program, dir: t.TempDir(), isMinIO: env == EnvMinIO}
	if s.ports, err = launch.FreePorts(storePorts); err != nil {
		t.Fatal(err)
	}
	certificate, key := s.certify(t)
	for name, text := range map[string]string{
		"s3.crt": certificate, "s3.key": key,
		"credentials": fmt.Sprintf("AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", s.AccessKey, s.Secret),
		"s3.json": fmt.Sprintf(`{"identities":[{"name":"centre","credentials":[{"accessKey":%q,"secretKey":%q}],"actions":["Admin","Read","Write","List"]}]}`,
			s.AccessKey, s.Secret),
	} {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if s.Link, err = newLink(loopback(s.ports[linkPort]), loopback(s.ports[linkPort+1]), loopback(s.ports[s3Port])); err != nil {
		t.Fatal(err)
	}
	s.Endpoint, s.launcher = "http://"+loopback(s.ports[linkPort]), launch.New()
	t.Cleanup(func() {
		s.Kill()
		s.launcher.Close()
		if err := s.Link.close(); err != nil {
			t.Error(err)
		}
	})
	s.Start(t)
	return s
}

// certify returns a self-signed certificate for the store and its key, in PEM.
func (s *ObjectStore) certify(t testing.TB) (certificate, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		DNSNames: []string{"*." + storeDomain}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	der, errCertificate := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	pkcs8, errKey := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(errCertificate, errKey); err != nil {
		t.Fatal(err)
	}
	encode := func(kind string, b []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b}))
	}
	return encode("CERTIFICATE", der), encode("PRIVATE KEY", pkcs8)
}

// Start runs the server again after [ObjectStore.Kill].
func (s *ObjectStore) Start(t testing.TB) {
	t.Helper()
	args := []string{
		"-logtostderr", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.telemetry.url=",
		"-master.peers=none", "-master.electionTimeout=200ms", "-master.heartbeatInterval=50ms", "-master.volumeSizeLimitMB=1024",
		"-volume.max=32", "-volume.minFreeSpace=0", "-filer", "-filer.localSocket=filer.sock",
		"-s3", "-s3.config=s3.json", "-s3.localSocket=s3.sock", "-s3.port.iceberg=0", "-s3.iam=false",
		"-s3.cert.file=s3.crt", "-s3.key.file=s3.key", fmt.Sprint("-s3.port.https=", s.ports[tlsPort]), "-s3.domainName=" + storeDomain,
		"-s3.idleTimeout=0", // with one, about one reply in a thousand that breaks off leaves its connection open, and the client waits a minute
	}
	for part, i := range map[string]int{"master": masterPort, "volume": volumePort, "filer": filerPort, "s3": s3Port} {
		args = append(args, fmt.Sprintf("-%s.port=%d", part, s.ports[i]), fmt.Sprintf("-%s.port.grpc=%d", part, s.ports[i+1]))
	}
	log, err := os.OpenFile(filepath.Join(s.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	server := exec.Command(s.program, args...)
	// It inherits no credentials, proxy or error collector.
	server.Dir, server.Env, server.Stdout, server.Stderr = s.dir, []string{"HOME=" + s.dir, "TMPDIR=" + s.dir}, log, log
	if s.isMinIO {
		s.asMinIO(server)
	}
	if err := s.launcher.Start(server); err != nil {
		t.Fatal(err)
	}
	s.server = server
}

// Await returns when the bucket exists and takes objects.
func (s *ObjectStore) Await(t testing.TB) {
	t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	err := until(t.Context(), 2*time.Minute, "the object store serves", func(ctx context.Context) error {
		if s.isMinIO {
			return s.makeBucket(ctx, t)
		}
		for _, call := range []struct {
			method, path string
			port         int
			want         [2]int
		}{
			{http.MethodPost, "/buckets/" + s.Bucket + "/", filerPort, [2]int{http.StatusCreated, http.StatusConflict}},
			{http.MethodGet, "/dir/assign?collection=" + s.Bucket, masterPort, [2]int{http.StatusOK}},
			{http.MethodGet, "/status", s3Port, [2]int{http.StatusOK}},
		} {
			request, err := http.NewRequestWithContext(ctx, call.method, "http://"+loopback(s.ports[call.port])+call.path, nil)
			if err != nil {
				return err
			}
			reply, err := client.Do(request)
			if err != nil {
				return err
			}
			text, _ := io.ReadAll(reply.Body) // only for the message
			if reply.Body.Close(); reply.StatusCode != call.want[0] && reply.StatusCode != call.want[1] {
				return fmt.Errorf("%s: %s: %s", call.path, reply.Status, text)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatalf("%v\n%s", err, launch.Tail(filepath.Join(s.dir, "log"), 20))
	}
}

// Kill ends the server with SIGKILL and returns when it is gone.
func (s *ObjectStore) Kill() {
	if s.server != nil {
		_ = s.server.Process.Kill() // it may have ended by itself
		_ = s.server.Wait()
		s.server = nil
	}
}

// Volume describes a prefix of the bucket as a volume.
func (s *ObjectStore) Volume(name, prefix string, capacityBytes int64) config.Volume {
	return config.Volume{
		Name: name, Endpoint: s.Endpoint, Bucket: s.Bucket, Prefix: prefix, CapacityBytes: capacityBytes, CredentialsFile: filepath.Join(s.dir, "credentials"),
	}
}

// TLSVolume is [ObjectStore.Volume] over TLS, without the link.
func (s *ObjectStore) TLSVolume(name, prefix string, capacityBytes int64) config.Volume {
	v := s.Volume(name, prefix, capacityBytes)
	v.Endpoint, v.CAFile = "https://"+loopback(s.ports[tlsPort]), filepath.Join(s.dir, "s3.crt")
	return v
}

// VirtualHosted is [ObjectStore.TLSVolume] with the bucket in the host name. The caller must dial address in place of that host.
func (s *ObjectStore) VirtualHosted(name, prefix string, capacityBytes int64) (v config.Volume, address string) {
	v = s.TLSVolume(name, prefix, capacityBytes)
	v.Endpoint, v.VirtualHosted = fmt.Sprintf("https://%s:%d", storeDomain, s.ports[tlsPort]), true
	return v, loopback(s.ports[tlsPort])
}

// Env returns the environment with which stock restic reads the bucket.
func (s *ObjectStore) Env() []string {
	return []string{"AWS_ACCESS_KEY_ID=" + s.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s.Secret, "AWS_DEFAULT_REGION=us-east-1"}
}
