package settings

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"dengbei/node/config"
)

func TestAdvertise(t *testing.T) {
	for _, tt := range []struct{ listen, advertised, next, want string }{
		{"127.0.0.1:1", "localhost:1", "192.0.2.2:1", "0.0.0.0:1"},
		{"192.0.2.1:1", "a.example:1", "192.0.2.2:1", "0.0.0.0:1"},
		{"192.0.2.1:1", "a.example:1", "a.example:443", "192.0.2.1:1"},
		{"127.0.0.1:1", "gateway.example:443", "b.example:443", "127.0.0.1:1"},
	} {
		path := filepath.Join(t.TempDir(), "node.yaml")
		unwritten := os.WriteFile(path, fmt.Appendf(nil, "data_dir: d\ncentre: '330102'\nweb: {listen: %q, advertise: %q}", tt.listen, tt.advertised), 0o600)
		f, err := readFile(path)
		if err != nil {
			t.Fatal(unwritten, err)
		}
		unsaved := errors.Join(f.advertise("web", f.config.Web, tt.next), f.save())
		if c, err := config.Load(path); c.Web != (config.Endpoint{Listen: tt.want, Advertise: tt.next}) {
			t.Errorf("%+v: got %+v: %v, %v", tt, c.Web, unsaved, err)
		}
	}
}
