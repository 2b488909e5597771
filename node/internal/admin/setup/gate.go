package setup

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/durable"
	"dengbei/node/internal/host/weburl"
)

const (
	tokenValid   = time.Hour
	sessionValid = 24 * time.Hour
	tokenFile    = "setup-token.json"

	// sessionCookie has the secret that a browser got for the token.
	sessionCookie = "__Host-dengbei-setup"
)

// secret is stored as its hash.
type secret struct {
	Hash  string    `json:"hash"` // SHA-256, hex
	Until time.Time `json:"until"`
}

func newSecret(until time.Time) (string, secret) {
	text := rand.Text()
	return text, secret{Hash: digest.Of([]byte(text)).Hex(), Until: until}
}

func (s secret) matches(text string, now time.Time) bool {
	return subtle.ConstantTimeCompare([]byte(s.Hash), []byte(digest.Of([]byte(text)).Hex())) == 1 && now.Before(s.Until)
}

// tokens is the content of [tokenFile].
type tokens struct {
	Address string `json:"address"` // host:port for browsers
	Token   secret `json:"token,omitzero"`
	Session secret `json:"session,omitzero"`
}

// gate lets one browser into the set-up pages: the first that shows the token. It reads its file for every request, because another
// process may have issued a new token.
type gate struct {
	path string
	now  func() time.Time
	mu   sync.Mutex // held while the file is read or written
}

func newGate(dir string) *gate { return &gate{path: filepath.Join(dir, tokenFile), now: time.Now} }

// read returns no tokens for a file that is missing or torn. It ends those that were made under a clock that was ahead.
func (g *gate) read() tokens {
	var t tokens
	if data, err := os.ReadFile(g.path); err != nil || json.Unmarshal(data, &t) != nil {
		return tokens{}
	}

	const tolerance = time.Hour
	if now := g.now().Add(tolerance); t.Token.Until.Sub(now) > tokenValid || t.Session.Until.Sub(now) > sessionValid {
		t = tokens{Address: t.Address}
		_ = g.write(t) // the next request tries again
	}
	return t
}

// write overwrites the file in place, so that it keeps its owner when root issues a token for the service. A torn file admits nobody,
// and the next start issues a token.
func (g *gate) write(t tokens) error {
	data, err := json.Marshal(t)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(g.path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Sync(), f.Close(), durable.SyncDir(filepath.Dir(g.path)))
}

func (g *gate) remove() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := os.Remove(g.path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// issue replaces the token. With keepSession the browser that used an earlier one stays in.
func (g *gate) issue(address string, keepSession bool) (url string, until time.Time, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	next := tokens{Address: address}
	if keepSession {
		next.Session = g.read().Session
	}
	var text string
	text, next.Token = newSecret(g.now().Add(tokenValid))
	return weburl.Origin(address) + prefix + "?token=" + text, next.Token.Until, g.write(next)
}

// redeem uses the token up, and returns the secret of the session that takes the place of any earlier one.
func (g *gate) redeem(token string) (session string, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	t := g.read()
	if !t.Token.matches(token, g.now()) {
		return "", false
	}
	t.Token = secret{}
	session, t.Session = newSecret(g.now().Add(sessionValid))
	return session, g.write(t) == nil
}

func (g *gate) admits(r *http.Request) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	cookie, err := r.Cookie(sessionCookie)
	return err == nil && g.read().Session.matches(cookie.Value, g.now())
}

// guard serves pages to the browser that has used the token.
func (g *gate) guard(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		if token := r.URL.Query().Get("token"); token != "" && r.Method == http.MethodGet {
			if session, ok := g.redeem(token); ok {
				// Lax, so that the redirect carries it when the address was opened from another site.
				http.SetCookie(w, &http.Cookie{
					Name: sessionCookie, Value: session, Path: "/", MaxAge: int(sessionValid.Seconds()), Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode,
				})
				http.Redirect(w, r, prefix, http.StatusSeeOther)
				return
			}
		}
		if !g.admits(r) {
			refuse(w, r)
			return
		}
		pages.ServeHTTP(w, r)
	})
}

// refuse gives one answer to a missing, wrong, used or expired token, whether or not a set-up is under way.
func refuse(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	http.Error(w, "此地址无效或已过期。设置尚未完成的，请系统管理员按使用手册的“安装”一章重新生成地址。\n"+
		"This address is not valid, or has expired. For an unfinished set-up, the operator gets a new one as the handbook says under Install.",
		http.StatusNotFound)
}
