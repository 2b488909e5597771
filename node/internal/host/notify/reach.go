package notify

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"
)

// recipientOf identifies where a rule sends, and by which way. It is a digest, because a webhook's URL is a secret.
func (n *Notifier) recipientOf(i int) string {
	r := n.cfg.Rules[i]
	way := append([]string{r.Webhook, string(r.Robot), r.SecretFile, r.File}, r.Mail...)
	if smtp := n.cfg.SMTP; len(r.Mail) > 0 {
		way = append(way, smtp.Server, smtp.From, smtp.TLS, smtp.Roots, smtp.User, smtp.PasswordFile)
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", way)))
}

func (n *Notifier) hasReached(i int) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.reached[i] == n.recipientOf(i)
}

// Greet sends a test message to each recipient that nothing has reached, so that a wrong address shows before an alarm needs it. It tries
// once, and [Notifier.Round] repeats what has failed. It must not run beside a round.
func (n *Notifier) Greet(ctx context.Context, facts func() Facts) {
	facts = sync.OnceValue(facts)
	var all sync.WaitGroup
	for i, last := range n.Outcomes() {
		if last.At.IsZero() && !n.hasReached(i) {
			all.Go(func() { n.deliver(ctx, i, compose("test", n.cfg.Rules[i], facts(), nil)) })
		}
	}

	all.Wait()
	n.remember(false)
}
