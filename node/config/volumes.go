package config

import (
	"errors"
	"net/url"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// DataVolume is the name of the data directory among the volumes.
const DataVolume = "data"

// Volume is a directory or an S3-compatible bucket for repositories.
type Volume struct {
	// Name is 1 to 32 lower-case letters, digits and hyphens. It cannot be changed later. "data" is taken by data_dir.
	Name string `yaml:"name"`

	// Path is an existing directory outside data_dir, usually a mount point. Give either path or endpoint.
	Path string `yaml:"path" is:"path"`

	// Endpoint is the address of the object store, such as https://s3.example.org:9000. No other host and no proxy is contacted.
	Endpoint string `yaml:"endpoint"`

	// Bucket must exist.
	Bucket string `yaml:"bucket"`

	// Prefix is the part of the bucket that this centre uses, such as dengbei/330102. Empty (default): all of it.
	Prefix string `yaml:"prefix"`

	// Region is the bucket's region, with which requests are signed. Default us-east-1.
	Region string `yaml:"region"`

	// VirtualHosted puts the bucket into the host name rather than the path, as some cloud services require.
	VirtualHosted bool `yaml:"virtual_hosted"`

	// CapacityBytes is how much the node may store in the bucket. Required with endpoint, because S3 does not report free space.
	CapacityBytes int64 `yaml:"capacity_bytes"`

	// CredentialsFile has the lines AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=…, and mode 0600.
	CredentialsFile string `yaml:"credentials_file" is:"path"`

	// AccessKeyEnv and secret_key_env name environment variables with the credentials, in place of credentials_file.
	AccessKeyEnv string `yaml:"access_key_env"`
	SecretKeyEnv string `yaml:"secret_key_env"` // see access_key_env

	// CAFile is a PEM file of the authorities that certify the endpoint. Empty (default): those of the system.
	CAFile string `yaml:"ca_file" is:"path"`
}

// Location returns the directory, or the bucket and prefix as restic names them.
func (v Volume) Location() string {
	if v.Bucket == "" {
		return v.Path
	}
	return "s3:" + strings.TrimSuffix(v.Endpoint, "/") + path.Join("/", v.Bucket, v.Prefix)
}

var (
	volumeName   = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,31}$`)
	bucketName   = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)
	bucketPrefix = regexp.MustCompile(`^/?([A-Za-z0-9_-][A-Za-z0-9._-]*(/|$))*$`)
)

func (v Volume) validate() error {
	if !volumeName.MatchString(v.Name) || v.Name == DataVolume {
		return invalid("name", "name %.40q, want 1 to 32 lower-case letters, digits and hyphens, and not %q", v.Name, DataVolume)
	}
	if v.Path != "" {
		if v != (Volume{Name: v.Name, Path: v.Path}) {
			return invalid("path", "volume %s has a path and keys of a bucket: give one of them", v.Name)
		}
		return nil
	}
	u, err := url.Parse(v.Endpoint)
	switch byFile, byEnv := v.CredentialsFile != "", v.AccessKeyEnv != ""; {
	case v.Endpoint == "":
		return invalid("name", "volume %s needs a path or an endpoint", v.Name)
	case !strings.Contains(v.Endpoint, "://"):
		return invalid("endpoint", "endpoint of volume %s must begin with https:// or http://", v.Name)
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.Scheme+"://"+u.Host != strings.TrimSuffix(v.Endpoint, "/"):
		return invalid("endpoint", "endpoint of volume %s: want https://HOST or https://HOST:PORT, without bucket and credentials", v.Name)
	case !bucketName.MatchString(v.Bucket):
		return invalid("bucket", "bucket %.70q, want 3 to 63 lower-case letters, digits, dots and hyphens", v.Bucket)
	case len(v.Prefix) > 512 || !bucketPrefix.MatchString(v.Prefix):
		return invalid("prefix", "prefix %.70q, want names of letters, digits, dots, hyphens and underscores between slashes", v.Prefix)
	case v.CapacityBytes <= 0 || v.CapacityBytes > 1<<56:
		return invalid("capacity_bytes", "capacity_bytes %d of volume %s, want how much the node may store there", v.CapacityBytes, v.Name)
	case byFile == byEnv || byEnv != (v.SecretKeyEnv != ""):
		return invalid("credentials_file", "volume %s needs either credentials_file, or access_key_env and secret_key_env", v.Name)
	}
	return nil
}

// NeedsRestart is [Config.Changed], except where the file differs only in reloaded keys, and in volumes that a running node has taken up as inUse.
func (c Config) NeedsRestart(inUse []Volume) bool {
	if !c.Changed() {
		return false
	}
	was, wasErr := fromText(c.file, c.text)
	now, err := Load(c.file)
	if errors.Join(err, wasErr) != nil || len(now.Volumes) != len(inUse) ||
		slices.ContainsFunc(now.Volumes, func(v Volume) bool { return !slices.Contains(inUse, v) }) ||
		slices.Equal(now.Volumes, was.Volumes) && c.lastReload() == nil {
		return true
	}
	was.Volumes, was.text, was.lines = now.Volumes, now.text, now.lines
	return !reflect.DeepEqual(was.withKeysOf(c.lastReload()), now)
}

func (c Config) validateVolumes() error {
	seen := []Volume{{Name: DataVolume, Path: c.DataDir}}
	within := func(a, b Volume) bool {
		return strings.HasPrefix(filepath.ToSlash(filepath.Clean(a.Location()))+"/", strings.TrimSuffix(filepath.ToSlash(filepath.Clean(b.Location())), "/")+"/")
	}
	for i, v := range c.Volumes {
		key := strconv.Itoa(i)
		if err := v.validate(); err != nil {
			return below(key, err)
		}
		for _, other := range seen {
			if other.Name == v.Name {
				return invalid(key+".name", "two volumes are named %s", v.Name)
			}
			if within(v, other) || within(other, v) {
				return invalid(key+".name", "volumes %s and %s overlap: give each a place of its own", other.Name, v.Name)
			}
		}
		seen = append(seen, v)
	}
	return nil
}
