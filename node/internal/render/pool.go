package render

import (
	"context"
	"io"
)

// pool gives each request to a worker that is idle.
type pool struct {
	all  []*worker
	idle chan *worker
}

func newPool(size int, c Config, create func(Config) *worker) *pool {
	p := &pool{idle: make(chan *worker, size)}
	for i := range size {
		p.all = append(p.all, create(c))
		p.idle <- p.all[i]
	}
	return p
}

func (p *pool) do(ctx context.Context, req request, content io.ReaderAt) (result, error) {
	select {
	case w := <-p.idle:
		defer func() { p.idle <- w }()
		return w.do(ctx, req, content)
	case <-ctx.Done():
		return result{}, ctx.Err()
	}
}

func (p *pool) close() {
	for _, w := range p.all {
		w.close()
	}
}

// defaultOCRWorkers is one for each processor, as far as their limits on memory fit into about half of the server's.
func defaultOCRWorkers(processors int, serverBytes, workerBytes int64) int {
	const most = 64
	fitting := (serverBytes/2 + workerBytes/2) / workerBytes // rounded, since the kernel keeps a little
	return max(1, min(processors, int(fitting), most))
}
