package search

import (
	"sync"

	"dengbei/node/internal/render"
)

// pageClaims has each page read once, whichever items have its file. It knows a file's pages while any reader has that file open.
type pageClaims struct {
	mu    sync.Mutex              // guards files and all in it
	files map[string]*claimedFile // by SHA-256
}

type claimedFile struct {
	readers int
	pages   map[pagePlace]chan struct{} // closed when the page is released
}

type pagePlace struct{ index, page int }

// claimant is one reader of one file. It holds at most one page.
type claimant struct {
	all     *pageClaims
	digest  string
	file    *claimedFile
	held    *pagePlace
	skipped []<-chan struct{} // of the pages that others had claimed
}

func (p *pageClaims) open(digest string) *claimant {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.files == nil {
		p.files = map[string]*claimedFile{}
	}
	if p.files[digest] == nil {
		p.files[digest] = &claimedFile{pages: map[pagePlace]chan struct{}{}}
	}

	p.files[digest].readers++
	return &claimant{all: p, digest: digest, file: p.files[digest]}
}

// claim reports whether this reader is the first to want a page.
func (c *claimant) claim(scan render.Scan) bool {
	c.release(false) // the page before has failed if it is still held
	c.all.mu.Lock()
	defer c.all.mu.Unlock()

	place := pagePlace{scan.Index, scan.Page}
	if done, claimed := c.file.pages[place]; claimed {
		c.skipped = append(c.skipped, done)
		return false
	}
	c.file.pages[place], c.held = make(chan struct{}), &place
	return true
}

// release ends the work on the held page. One that was not stored can be claimed again.
func (c *claimant) release(stored bool) {
	if c.held == nil {
		return
	}
	c.all.mu.Lock()
	defer c.all.mu.Unlock()

	close(c.file.pages[*c.held])
	if !stored {
		delete(c.file.pages, *c.held)
	}
	c.held = nil
}

func (c *claimant) close() {
	c.release(false)
	c.all.mu.Lock()
	defer c.all.mu.Unlock()
	if c.file.readers--; c.file.readers == 0 {
		delete(c.all.files, c.digest)
	}
}
