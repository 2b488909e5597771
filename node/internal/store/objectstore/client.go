// Package objectstore keeps repositories in an S3-compatible bucket, in the layout that stock restic reads from there.
//
// A file is collected in a local spool directory and stored by one PUT that carries its SHA-256 and MD5. The store thus refuses damaged
// bytes, an object is whole or absent, and a crash leaves no multipart upload behind. Throttling and server errors are retried with
// back-off. An object that a working store cannot read is damaged. Every other failure but "no such key", "no room", object lock and
// retention is a [volumes.ErrUnreachable], and says nothing about the object.
package objectstore

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/cafile"
)

const (
	// stallTimeout is how long a connection may carry nothing. A slow transfer may take as long as it needs.
	stallTimeout = time.Minute
	// attempts bounds the tries of one request. The jobs of the node try again later.
	attempts = 6
)

// newClient returns a client that knows only the configured endpoint and credentials. With a region it asks for none, and without a
// provider chain it asks no metadata service.
func newClient(v config.Volume) (*minio.Core, *http.Transport, error) {
	endpoint, err := url.Parse(v.Endpoint)
	if err != nil {
		return nil, nil, err
	}
	id, secret, err := readCredentials(v)
	if err != nil {
		return nil, nil, err
	}
	transport := &http.Transport{
		DialContext: dial, TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}, DisableCompression: true,
		MaxIdleConnsPerHost: 16, IdleConnTimeout: stallTimeout / 2,
	}
	if v.CAFile != "" {
		if transport.TLSClientConfig.RootCAs, err = cafile.Read(v.CAFile); err != nil {
			return nil, nil, fmt.Errorf("ca_file: %w", err)
		}
	}
	options := &minio.Options{
		Creds: credentials.NewStaticV4(id, secret, ""), Secure: endpoint.Scheme == "https", Transport: pageChecker{transport},
		Region: cmp.Or(v.Region, "us-east-1"), BucketLookup: minio.BucketLookupPath, MaxRetries: attempts,
	}
	if v.VirtualHosted {
		options.BucketLookup = minio.BucketLookupDNS
	}
	client, err := minio.NewCore(endpoint.Host, options)
	if err != nil {
		return nil, nil, err
	}
	client.SetS3EnableDualstack(false)
	return client, transport, nil
}

func readCredentials(v config.Volume) (id, secret string, err error) {
	if v.CredentialsFile == "" {
		if id, secret = os.Getenv(v.AccessKeyEnv), os.Getenv(v.SecretKeyEnv); id == "" || secret == "" {
			err = fmt.Errorf("the node's environment lacks %s or %s", v.AccessKeyEnv, v.SecretKeyEnv)
		}
		return id, secret, err
	}
	text, err := identity.ReadPrivate(v.CredentialsFile)
	if err == nil {
		id, secret, err = parseCredentials(string(text))
	}
	if err != nil {
		return "", "", fmt.Errorf("credentials_file %s: %v", v.CredentialsFile, err) // not wrapped: a missing file is no missing object
	}
	return id, secret, nil
}

// parseCredentials reads the assignments that a shell or an AWS profile has. Its errors quote nothing of the text.
func parseCredentials(text string) (id, secret string, err error) {
	if strings.ContainsRune(text, 0) {
		return "", "", errors.New("save it as UTF-8 text")
	}
	for _, line := range strings.FieldsFunc(strings.TrimPrefix(text, "\ufeff"), func(r rune) bool { return r == '\n' || r == '\r' }) {
		key, value, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "export "), "=")
		var into *string
		switch key = strings.ToUpper(strings.TrimSpace(key)); key {
		case "AWS_ACCESS_KEY_ID":
			into = &id
		case "AWS_SECRET_ACCESS_KEY":
			into = &secret
		default:
			continue
		}
		if *into != "" {
			return "", "", fmt.Errorf("it has %s twice", key)
		}
		*into = strings.Trim(strings.TrimSpace(value), `"'`)
	}
	if id == "" || secret == "" {
		return "", "", errors.New("want the lines AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=…")
	}
	return id, secret, nil
}

func dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := (&net.Dialer{Timeout: 10 * time.Second}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return stallingConn{c}, nil
}

// stallingConn fails when nothing has passed in either direction for stallTimeout.
type stallingConn struct{ net.Conn }

func (c stallingConn) Read(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(stallTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

func (c stallingConn) Write(b []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(stallTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}
