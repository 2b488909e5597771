package papercheck

import "testing"

func TestNetworkOf(t *testing.T) {
	t.Parallel()
	for give, want := range map[string]string{
		"192.0.2.7:1234": "192.0.2.7", "[::ffff:192.0.2.7]:1": "192.0.2.7", "[2001:db8:1:2:3:4:5:6]:1": "2001:db8:1:2::/64", "@": "@",
	} {
		if got := networkOf(give); got != want {
			t.Errorf("networkOf(%s) = %s; want %s", give, got, want)
		}
	}
}
