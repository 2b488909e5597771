//go:build e2e

package compat

import (
	"fmt"
	"os"
	"path/filepath"
)

// imports leaves a paused import of four items. One is registered. Of the three with a secrecy mark, one is cleared, one is confirmed and
// one has no answer. This tree takes the last answer, and finishes the run without asking again. An import of 0.4 first waits for a
// new plan and its approval.
func (c *storedNetwork) imports() func() {
	const marked = "机密★十年\n西湖区人民政府文件\n"
	catalogue := c.writeHoldings("会议纪要", marked+"甲", marked+"乙", marked+"丙")

	var planned struct{ ID, Plan string }
	c.run(c.home, &planned, "import", "plan", "--folder", c.source, "--catalogue", catalogue, "--wait")
	id := planned.ID

	awaitItems := func(state string, registered, waiting int) {
		const status = `{"plan": %q, "state": %q, "sums": {"registered": {"items": %d}, "waiting": {"items": %d}}}`
		c.await(fmt.Sprintf(status, planned.Plan, state, registered, waiting), "import", "show", id)
	}
	c.run(c.home, nil, "import", "start", id)
	awaitItems("done", 1, 0)

	var asked struct{ Problems []struct{ Item, Code string } }
	c.run(c.home, &asked, "import", "problems", id, "--kind", "question")
	if len(asked.Problems) != 3 {
		c.t.Fatalf("the import asks about %+v; want three items", asked.Problems)
	}
	cleared, confirmed, open := asked.Problems[0], asked.Problems[1], asked.Problems[2]

	c.run(c.home, nil, "import", "pause", id)
	c.run(c.home, nil, "import", "answer", id, cleared.Item, "--cleared", "--reason", "已于2005年解密")
	c.run(c.home, nil, "import", "answer", id, confirmed.Item, "--confirmed", "--reason", "尚未解密")
	awaitItems("paused", 1, 1)
	problems := c.await(`{"problems": [{"kind": "classified"}, {"kind": "question"}]}`, "import", "problems", id)

	outdated, state := !c.old.since("0.5"), "paused"
	if outdated {
		state = "planned"
	}

	return func() {
		awaitItems(state, 1, 1)
		c.await(problems, "import", "problems", id)

		c.run(c.home, nil, "import", "answer", id, open.Item, "--cleared", "--reason", "已于2010年解密")
		c.run(c.home, nil, "import", "resume", id)
		if outdated {
			awaitItems("planned", 1, 2)
			c.run(c.home, &planned, "import", "plan", id, "--wait")
			awaitItems("planned", 1, 2)
			c.run(c.home, nil, "import", "start", id)
		}
		awaitItems("done", 3, 0)

		c.await(`{"verdict": "agrees"}`, "import", "report", id)
		c.await(fmt.Sprintf(`{"count": 3, "items": [{"code": %q}, {"code": %q}]}`, cleared.Code, open.Code), "item", "list", "--year", "1990")
	}
}

// writeHoldings writes an item for each text into the source of imports, and returns the file of their catalogue.
func (c *storedNetwork) writeHoldings(texts ...string) string {
	rows := "档号,题名,日期,保管期限\n"
	for i, text := range texts {
		code := fmt.Sprintf("J001-WS·1990-Y-%04d", i+1)
		rows += fmt.Sprintf("%s,关于第%d次会议的通知,19900305,永久\n", code, i+1)
		check(c.t, os.WriteFile(filepath.Join(c.source, code+".txt"), []byte(text), 0o600))
	}

	catalogue := filepath.Join(c.source, "目录.csv")
	check(c.t, os.WriteFile(catalogue, []byte(rows), 0o600))

	return catalogue
}
