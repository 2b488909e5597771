package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/cmd/dengbei/agent"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/launch"
	"dengbei/node/config"
	"dengbei/node/officer/staff"
)

// office is a unit beside the only centre of a network, each a process of its own.
type office struct {
	dir, config, address, web, credential string
	launcher                              *launch.Launcher
	settings                              config.Config
	password                              string // of all officers

	mu   sync.Mutex // guards node
	node *launch.Process
}

// openOffice founds the network. What passes inspection is registered at once.
func openOffice(t *testing.T) *office {
	t.Helper()
	o := &office{dir: t.TempDir(), launcher: launch.New(), password: staff.NewPassword()}
	t.Cleanup(o.launcher.Close)
	var ports []any
	for range 3 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		ports = append(ports, l.Addr().String())
	}
	o.config, o.address, o.web, o.credential = filepath.Join(o.dir, "node.yaml"), ports[0].(string), ports[2].(string), filepath.Join(o.dir, "unit")
	clitest.WriteFile(t, o.config, fmt.Appendf(nil, "data_dir: data\ncentre: \"330102\"\ntiming: lan\nreserve_bytes: 0\npeer: {listen: \"%s\"}\ngossip: {listen: \"%s\"}\nweb: {listen: \"%s\"}\n", ports...))
	var err error
	if o.settings, err = config.Load(o.config); err != nil {
		t.Fatal(err)
	}
	o.run(t, 0, "network", "init", "--config", o.config, "--name", "test", "--origin", "test.example/log", "--quorum", "1")
	t.Cleanup(func() { o.kill() })
	return o
}

// start starts the node, once its ports are free.
func (o *office) start(t *testing.T) {
	t.Helper()
	p, err := o.launcher.Node("dengbei", o.config, filepath.Join(o.dir, "node.log"))
	if err != nil {
		t.Fatal(err)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.node = p
	if err := staff.SignIn(t.Context(), o.settings, o.password); err != nil {
		t.Fatal(err)
	}
}

func (o *office) kill() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.node == nil {
		return nil
	}
	return o.node.Kill()
}

// furnish makes the unit's credential and a policy that accepts.
func (o *office) furnish(t *testing.T) {
	t.Helper()
	o.run(t, 0, "registrant", "add", "330102/unit", "--name", "某单位", "--fonds", "J001", "--scope", "gov-unit", "--out", o.credential, "--config", o.config)
	o.run(t, 0, "registrant", "agreement", "propose", "330102/unit", "2026-1", "--use", "--config", o.config)
	o.run(t, 1, "registrant", "agreement", "sign", "2026-1", "--drills", "--credential", o.credential, "--config", o.config) // it says more than that
	o.run(t, 0, "registrant", "agreement", "sign", "2026-1", "--use", "--credential", o.credential, "--config", o.config)
	o.run(t, 0, "policy", "auto-approve", "--config", o.config, "--name", "test", "--accept", "PASS,WARN", "--valid", "24h")
}

// run runs a command in this process and returns what it printed.
func (o *office) run(t *testing.T, want int, args ...string) string {
	t.Helper()
	var out, said bytes.Buffer
	var got int
	_ = staff.ByTwo(t.Context(), o.settings, func() error { // got says how it ended
		got = run(t.Context(), args, &term.Console{In: strings.NewReader(""), Out: &out, Err: &said, Env: func(string) string { return "" }})
		return errors.New(said.String())
	})
	if got != want {
		t.Fatalf("dengbei %s ends with %d; want %d\n%s%s", strings.Join(args, " "), got, want, out.String(), said.String())
	}
	return out.String()
}

// submitOutput is what the tests read of one submission in the output of submit --json.
type submitOutput struct {
	ID      string
	Receipt struct {
		Submission string
		Files      uint64
	}
	Submission struct {
		State   string
		Numbers []string
		Lacking *struct{ Files uint64 }
	}
}

// submissions counts what the centre has.
func (o *office) submissions(t *testing.T) int {
	t.Helper()
	var v struct {
		Submissions []json.RawMessage `json:"submissions"`
	}
	if err := json.Unmarshal([]byte(o.run(t, 0, "submission", "list", "--config", o.config, "--json")), &v); err != nil {
		t.Fatal(err)
	}
	return len(v.Submissions)
}

// badLine is a way to the centre on which every connection breaks after some bytes.
type badLine struct {
	net.Listener
	carried atomic.Int64
	broke   atomic.Int64
}

func newBadLine(t *testing.T, to string, random func() int64) *badLine {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b := &badLine{Listener: l}
	var open sync.WaitGroup
	open.Go(func() {
		for {
			unit, err := l.Accept()
			if err != nil {
				return
			}
			centre, err := net.Dial("tcp", to)
			if err != nil {
				unit.Close()
				continue
			}
			lasts := random()
			open.Go(func() {
				n, _ := io.CopyN(centre, unit, lasts)
				b.carried.Add(n)
				if n == lasts {
					b.broke.Add(1)
				}
				centre.Close()
				unit.Close()
			})
			open.Go(func() { _, _ = io.Copy(unit, centre) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		open.Wait()
	})
	return b
}

// killed runs the program as a process again and again, each time ended by SIGKILL after a while, until it ends by itself.
func killed(t *testing.T, after func() time.Duration, args ...string) (attempts int) {
	t.Helper()
	for attempts = 1; ; attempts++ {
		ctx, cancel := context.WithTimeout(t.Context(), after())
		cmd := exec.CommandContext(ctx, "dengbei", args...)
		out, err := cmd.CombinedOutput()
		cut := ctx.Err() != nil
		cancel()
		if err == nil {
			return attempts
		}
		if cmd.ProcessState.ExitCode() == 3 { // the node was not there when it began: whoever sees that tries again
			continue
		}
		if !cut || attempts > 200 {
			t.Fatalf("attempt %d: %v\n%s", attempts, err, out)
		}
	}
}

// A delivery gets in over a line that never lasts, while the unit's program and the centre's node are killed, and most of it travels once.
func TestHandInOverABadLine(t *testing.T) {
	chunktest.Long(t)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	o := openOffice(t)
	o.start(t)
	o.furnish(t)
	folder := filepath.Join(o.dir, "大案卷")
	const size = 48 << 20
	big := make([]byte, size)
	for i := range big {
		big[i] = byte(random.Uint32())
	}
	clitest.WriteFile(t, filepath.Join(folder, "扫描件.bin"), big)
	for i := range 2000 {
		clitest.WriteFile(t, filepath.Join(folder, fmt.Sprintf("d%02d/%04d.txt", i%20, i)), fmt.Appendf(nil, "%d", i))
	}
	line := newBadLine(t, o.address, func() int64 { return 256<<10 + rand.Int64N(2<<20) })

	stop, nodes := make(chan struct{}), make(chan int)
	go func() {
		n := 0
		defer func() { nodes <- n }()
		for {
			select {
			case <-stop:
				return
			case <-time.After(2*time.Second + rand.N(3*time.Second)):
			}
			if n == 4 {
				continue
			}
			n++
			_ = o.kill()
			p, err := o.launcher.Node("dengbei", o.config, filepath.Join(o.dir, "node.log"))
			if err != nil {
				t.Errorf("start the node again: %v", err)
				return
			}
			o.mu.Lock()
			o.node = p
			o.mu.Unlock()
		}
	}()
	first := 0
	attempts := killed(t, func() time.Duration {
		if first++; first > 5 {
			return 5 * time.Minute
		}
		return 2*time.Second + rand.N(3*time.Second)
	}, "submit", folder, "--node", line.Addr().String(), "--credential", o.credential)
	close(stop)
	restarts := <-nodes
	t.Logf("%d attempts, %d nodes killed, %d breaks, %d MiB carried for %d", attempts, restarts, line.broke.Load(), line.carried.Load()>>20, size>>20)
	if n := o.submissions(t); n != 1 {
		t.Errorf("the centre has %d submissions; want one", n)
	}
	// Each crash of the node costs what was not written down yet, each break what was on its way.
	if most := int64(size) + int64(restarts+1)*(24<<20) + (line.broke.Load()+1)*(300<<10); line.carried.Load() > most {
		t.Errorf("%d bytes were carried; want at most %d", line.carried.Load(), most)
	}
	if line.broke.Load() < 10 {
		t.Errorf("the line broke %d times only", line.broke.Load())
	}
}

// agentFile writes an agent's configuration with one job.
func (o *office) agentFile(t *testing.T, job string) string {
	t.Helper()
	path := filepath.Join(o.dir, "agent.yaml")
	clitest.WriteFile(t, path, fmt.Appendf(nil, "node: %s\ncredential: unit\nstate: agent\njobs:\n  - name: job\n%s", o.address, job))
	return path
}

// The agent is killed at random moments: every folder is handed in, and none twice.
func TestAgentIsKilled(t *testing.T) {
	chunktest.Long(t)
	o := openOffice(t)
	o.start(t)
	o.furnish(t)
	const count = 30
	for i := range count {
		clitest.WriteFile(t, filepath.Join(o.dir, "outgoing", fmt.Sprintf("案卷 %d", i), "a.txt"), bytes.Repeat([]byte{byte(i)}, 1<<20))
	}
	config := o.agentFile(t, "    folder: outgoing\n    unchanged: 1ms\n")
	after := 150 * time.Millisecond
	attempts := killed(t, func() time.Duration {
		after += after / 8
		return rand.N(after)
	}, "agent", "run", "--once", "--config", config)
	t.Logf("%d attempts", attempts)
	if attempts < 3 {
		t.Error("it was hardly killed")
	}
	if n := o.submissions(t); n != count {
		t.Errorf("the centre has %d submissions of %d folders", n, count)
	}
	cli.Poll(t.Context(), time.Minute, "certificates", func(context.Context) (bool, error) {
		o.run(t, 0, "agent", "run", "--once", "--config", config)
		return strings.Contains(o.run(t, 0, "agent", "status", "--config", config), fmt.Sprintf("%d with certificates", count)), nil
	})
	if s := o.run(t, 0, "agent", "status", "--config", config); !strings.Contains(s, fmt.Sprintf("%d received, %d with certificates, 0 without", count, count)) {
		t.Errorf("the status says %q", s)
	}
}

// postgres is a cluster of its own, on a socket in a temporary directory.
type postgres struct{ socket string }

func startPostgres(t *testing.T) postgres {
	t.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	for _, program := range []string{"pg_dump", "pg_restore", "psql"} {
		if _, err := exec.LookPath(program); err != nil {
			found = nil
		}
	}
	if len(found) == 0 {
		t.Skip("PostgreSQL is not installed (Debian: postgresql)")
	}
	bin := filepath.Dir(found[len(found)-1])
	dir, err := os.MkdirTemp("", "dengbei-pg-") // a socket's path is short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	as := &syscall.SysProcAttr{}
	if os.Getuid() == 0 { // it refuses to run as root
		const nobody = 65534
		as.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
		if err := os.Chown(dir, nobody, nobody); err != nil {
			t.Fatal(err)
		}
	}
	server := func(args ...string) {
		t.Helper()
		cmd := exec.Command(filepath.Join(bin, args[0]), args[1:]...)
		cmd.Dir, cmd.SysProcAttr = dir, as
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", args[0], err, out)
		}
	}
	data := filepath.Join(dir, "data")
	server("initdb", "-D", data, "-U", "archive", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync")
	server("pg_ctl", "-D", data, "-w", "-l", filepath.Join(dir, "log"), "-o", "-c listen_addresses='' -c fsync=off -k "+dir, "start")
	t.Cleanup(func() { server("pg_ctl", "-D", data, "-m", "immediate", "stop") })
	return postgres{dir}
}

func (p postgres) connect(database string) string {
	return fmt.Sprintf("host=%s user=archive dbname=%s", p.socket, database)
}

func (p postgres) sql(t *testing.T, database, text string) string {
	t.Helper()
	cmd := exec.Command("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-d", p.connect(database))
	cmd.Stdin = strings.NewReader(text)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("psql: %v\n%s", err, out)
	}
	return string(out)
}

// startMariaDB starts a server of its own and returns the option file with which its client programs find it.
func startMariaDB(t *testing.T) string {
	t.Helper()
	for _, program := range []string{"mariadbd", "mariadb-install-db", "mysql", "mysqldump"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("MariaDB is not installed (Debian: mariadb-server): %v", err)
		}
	}
	dir, err := os.MkdirTemp("", "dengbei-my-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	as := &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if os.Getuid() == 0 {
		const nobody = 65534
		as.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
		if err := os.Chown(dir, nobody, nobody); err != nil {
			t.Fatal(err)
		}
	}
	data, socket, options := filepath.Join(dir, "data"), filepath.Join(dir, "s"), filepath.Join(dir, "my.cnf")
	install := exec.Command("mariadb-install-db", "--no-defaults", "--datadir="+data, "--auth-root-authentication-method=normal", "--skip-test-db")
	install.Dir, install.SysProcAttr, install.Env = dir, as, append(os.Environ(), "TMPDIR="+dir) // nobody may write to ours
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("mariadb-install-db: %v\n%s", err, out)
	}
	server := exec.Command("mariadbd", "--no-defaults", "--datadir="+data, "--socket="+socket, "--tmpdir="+dir, "--skip-networking", "--pid-file="+filepath.Join(dir, "pid"))
	server.Dir, server.SysProcAttr = dir, as
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait()
	})
	clitest.WriteFile(t, options, fmt.Appendf(nil, "[client]\nsocket=%s\nuser=root\n", socket))
	if err := cli.Poll(t.Context(), time.Minute, "MariaDB", func(context.Context) (bool, error) {
		return exec.Command("mysql", "--defaults-extra-file="+options, "-e", "SELECT 1").Run() == nil, nil
	}); err != nil {
		t.Fatal(err)
	}
	return options
}

// The same with MariaDB, without a centre: what the agent dumps is what a reload gives.
func TestMySQLComesBack(t *testing.T) {
	chunktest.Long(t)
	options := startMariaDB(t)
	sql := func(text string) string {
		t.Helper()
		cmd := exec.Command("mysql", "--defaults-extra-file="+options, "--default-character-set=utf8mb4", "-N")
		cmd.Stdin = strings.NewReader(text)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("mysql: %v\n%s", err, out)
		}
		return string(out)
	}
	sql("CREATE DATABASE minzheng; CREATE DATABASE again; USE minzheng; CREATE TABLE `婚姻` (id int PRIMARY KEY AUTO_INCREMENT, 姓名 varchar(50), 备注 text, 照片 blob) CHARACTER SET utf8mb4;" +
		"INSERT INTO `婚姻` (姓名, 备注, 照片) SELECT concat('人', seq), concat('一行\\n`又一行`;', seq), unhex(md5(seq)) FROM seq_1_to_5000; CREATE TABLE `空` (a int);")
	folder := t.TempDir()
	if err := (&agent.Job{MySQL: &agent.MySQL{Database: "minzheng", Options: options}}).Dump(t.Context(), folder, time.Now()); err != nil {
		t.Fatal(err)
	}
	o := &office{}
	args := []string{"agent", "verify-reload", folder, "--mysql", "again", "--mysql-options", options}
	if out := o.run(t, 0, args...); !strings.Contains(out, "5000 rows, 5000 after loading") {
		t.Errorf("verify-reload says %q", out)
	}
	const proof = "SELECT count(*), sum(crc32(concat(id, 姓名, 备注, hex(照片)))) FROM `婚姻`"
	if before, after := sql("USE minzheng; "+proof), sql("USE again; "+proof); before != after {
		t.Errorf("after loading it again the database says %q; before %q", after, before)
	}
	o.run(t, 2, args...) // it is not empty
	sql("DROP DATABASE again; CREATE DATABASE again")
	lines, err := os.ReadFile(filepath.Join(folder, "database.sql"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, "database.sql"), bytes.Replace(lines, []byte("VALUES (7,"), []byte("VALUES (70007,"), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	o.run(t, 1, args...)
}

// A database is dumped by the agent, registered, destroyed, restored and loaded again, and every row is there.
func TestDatabaseComesBack(t *testing.T) {
	chunktest.Long(t)
	p := startPostgres(t)
	o := openOffice(t)
	o.start(t)
	o.furnish(t)
	o.run(t, 0, "policy", "auto-approve", "--config", o.config, "--name", "default") // which accepts no warning
	p.sql(t, "postgres", "CREATE DATABASE shebao")
	p.sql(t, "shebao", `
CREATE TYPE 状态 AS ENUM ('在职', '退休');
CREATE TABLE 人员 (id serial PRIMARY KEY, 姓名 text NOT NULL, 出生 date, 状态 状态, 照片 bytea, 备注 text);
INSERT INTO 人员 (姓名, 出生, 状态, 照片, 备注) SELECT '人员' || i, date '1950-01-01' + i, CASE WHEN i % 3 = 0 THEN '退休' ELSE '在职' END::状态,
  decode(md5(i::text), 'hex'), CASE WHEN i % 7 = 0 THEN NULL ELSE E'一行\n又一行\t\\.' || i END FROM generate_series(1, 20000) i;
CREATE TABLE 缴费 (人员 int REFERENCES 人员, 月 date, 金额 numeric(12,2), PRIMARY KEY (人员, 月));
INSERT INTO 缴费 SELECT i, date '2026-01-01', i * 1.07 FROM generate_series(1, 20000) i;
CREATE TABLE 空 (a int);
CREATE FUNCTION 总额() RETURNS numeric LANGUAGE sql AS $$
SELECT sum(金额) FROM public.缴费
$$;`)
	const proof = `SELECT count(*), md5(string_agg(t::text, '|' ORDER BY id)) FROM 人员 t; SELECT count(*), sum(金额), 总额() FROM 缴费; SELECT last_value FROM 人员_id_seq`
	before := p.sql(t, "shebao", proof)

	for _, format := range []string{"custom", "plain"} {
		t.Run(format, func(t *testing.T) {
			config := o.agentFile(t, fmt.Sprintf("    daily: \"02:30\"\n    postgres:\n      connect: %s\n      format: %s\n", p.connect("shebao"), format))
			if format == "custom" { // an earlier night, so that what is reloaded was sent as changes
				p.sql(t, "shebao", "INSERT INTO 空 VALUES (1)")
				o.run(t, 0, "agent", "run", "--once", "--config", config)
				o.awaitVersions(t, 1)
				p.sql(t, "shebao", "DELETE FROM 空")
			}
			if err := os.RemoveAll(filepath.Join(o.dir, "agent")); err != nil {
				t.Fatal(err)
			}
			o.run(t, 0, "agent", "run", "--once", "--config", config)
			var status struct {
				Jobs []struct {
					Certified int `json:"certified"`
				} `json:"jobs"`
			}
			var out bytes.Buffer
			err := cli.Poll(t.Context(), time.Minute, "the certificate", func(context.Context) (bool, error) {
				out.Reset()
				run(t.Context(), []string{"agent", "status", "--json", "--config", config}, &term.Console{Out: &out, Err: io.Discard, Env: os.Getenv})
				if err := json.Unmarshal(out.Bytes(), &status); err != nil {
					return false, err
				}
				if status.Jobs[0].Certified > 0 { // each run hands another dump in
					return true, nil
				}
				_ = exec.Command("dengbei", "agent", "run", "--once", "--config", config).Run()
				return false, nil
			})
			if err != nil {
				t.Fatalf("%v\n%s%s", err, out.String(), o.run(t, 0, "submission", "list", "--json", "--config", o.config))
			}
			certificates, _ := filepath.Glob(filepath.Join(o.dir, "agent", "job", "deliveries", "*", "*.cert"))
			if len(certificates) == 0 {
				t.Fatal("no certificate lies in the journal")
			}
			number := strings.TrimSuffix(filepath.Base(certificates[0]), ".cert")
			if !slices.ContainsFunc(o.awaitVersions(t, 2), func(v listedVersion) bool { return v.Number == number && v.Version > 1 }) {
				t.Errorf("%s is no later version of the job's series", number)
			}

			back := filepath.Join(o.dir, "back-"+format)
			p.sql(t, "postgres", "DROP DATABASE shebao")
			o.run(t, 0, "restore", number, "--target", back, "--config", o.config)
			p.sql(t, "postgres", "CREATE DATABASE shebao")
			o.run(t, 0, "agent", "verify-reload", filepath.Join(back, "data"), "--connect", p.connect("shebao"))
			if after := p.sql(t, "shebao", proof); after != before {
				t.Errorf("after loading it again the database says %q; before %q", after, before)
			}
			o.run(t, 2, "agent", "verify-reload", filepath.Join(back, "data"), "--connect", p.connect("shebao")) // it is not empty

			descriptor := filepath.Join(back, "data", "database.json")
			b, err := os.ReadFile(descriptor)
			if err != nil {
				t.Fatal(err)
			}
			changed := bytes.Replace(b, []byte(`"rows": 20000`), []byte(`"rows": 20001`), 1)
			if err := os.WriteFile(descriptor, changed, 0o600); err != nil || bytes.Equal(b, changed) {
				t.Fatalf("change the descriptor: %v", err)
			}
			p.sql(t, "postgres", "CREATE DATABASE other_"+format)
			o.run(t, 1, "agent", "verify-reload", filepath.Join(back, "data"), "--connect", p.connect("other_"+format), "--record", number, "--config", o.config)
			if out := o.run(t, 0, "record", "show", number, "--config", o.config); !strings.Contains(out, "reload-failed") {
				t.Errorf("after a failed reload the centre says %s", out)
			}
			o.run(t, 0, "record", "confirm-version", number, "--reason", "the descriptor was edited", "--config", o.config)
		})
	}
}
