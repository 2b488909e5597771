package integration

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"dengbei/node/internal/host/weburl"
)

func TestOriginIsWhatABrowserSends(t *testing.T) {
	guarded := weburl.Handler(http.NewCrossOriginProtection().Handler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
	for address, want := range map[string]string{
		"dengbei.example:443":        "https://dengbei.example",
		"DengBei.Example":            "https://dengbei.example",
		"dengbei.example:0443":       "https://dengbei.example",
		"dengbei.example:7443":       "https://dengbei.example:7443",
		"192.0.2.10:80":              "https://192.0.2.10:80",
		"[2001:DB8:0:0:0:0:0:1]:443": "https://[2001:db8::1]",
		"[2001:db8::1]":              "https://[2001:db8::1]",
		"[2001:db8::443]:4430":       "https://[2001:db8::443]:4430",
	} {
		if got := weburl.Origin(address); got != want {
			t.Errorf("Origin(%s) = %s; want %s", address, got, want)
		}
		for origin, status := range map[string]int{want: http.StatusOK, "https://dengbei.example:8443": http.StatusForbidden} {
			r, w := httptest.NewRequest(http.MethodPost, "/", nil), httptest.NewRecorder()
			r.Host, r.Header["Origin"] = address, []string{origin}
			if guarded.ServeHTTP(w, r); w.Code != status {
				t.Errorf("a form from %s to %s gets %d; want %d", origin, address, w.Code, status)
			}
		}
	}
}
