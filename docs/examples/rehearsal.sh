#!/usr/bin/env bash
# A rehearsal on the command line: it starts three centres on this machine, destroys one and recovers it. It plays every role, whereas a
# real centre has at least two people. Put dengbei and dengbei-verify on your PATH, and run it in an empty directory on Linux.
set -e
[[ -z $(ls -A) ]] || { echo 'run this in an empty directory' >&2; exit 2; }
trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT

# configure writes a configuration file. start runs the node that DENGBEI_CONFIG names and signs its officers in, replacing their one-time
# passwords. retry waits for background work.
configure() { # code, peer port, gossip port, web port, longitude, latitude
  cat > $1.yaml <<EOF
data_dir: $1
centre: "$1"
peer: {listen: "127.0.0.1:$2"}
gossip: {listen: "127.0.0.1:$3"}
web: {listen: "127.0.0.1:$4"}
longitude: $5
latitude: $6
timing: lan
EOF
}
retry() { for _ in $(seq 60); do "$@" 2>/dev/null && return; sleep 1; done; "$@"; }
has_quorum() { dengbei network status | grep -q 'quorum  *true'; }
start() { # code
  dengbei node run 2>> $1.log &
  echo $! > $1.pid
  retry has_quorum
  for role in operator registrar custodian; do
    { cat $1/credentials/$role.password; echo Dang-an-2027-practice; } | dengbei account sign-in $role
  done
}

configure 330000 7400 7401 7402 120.15 30.29
export DENGBEI_CONFIG=330000.yaml
dengbei network init --name tutorial
start 330000

# The registrar adds a unit and creates its credential. The unit submits a folder and gets a signed receipt.
dengbei registrant add 330000/minzheng --name 浙江省民政厅 --out minzheng
mkdir 2025年收文
echo 关于年度考核的通知 > 2025年收文/通知.txt
dengbei submit 2025年收文 --credential minzheng | tee receipt.txt
id=$(awk '$1 == "submission" { print $2 }' receipt.txt)

# The node inspects the submission. The registrar reads the report and accepts. Submitting the same folder again creates nothing new, so the unit
# can use it to wait for the result.
retry dengbei submission report $id --lang en
dengbei record accept $id
dengbei submit 2025年收文 --credential minzheng --wait published

# Search by title or by file. dengbei-verify needs only the certificate and the policy file, which holds the network's public keys.
dengbei record list --text 收文 | tee found.txt
number=$(grep -oE '330000-[0-9]{4}-[0-9]{6}-[0-9]' found.txt)
retry dengbei record find 2025年收文/通知.txt
dengbei certificate get $number -o certificate.txt
dengbei policy get -o policy.txt
dengbei-verify certificate.txt --policy policy.txt --lang en

# Invitations, agreements and key escrow need a second officer. approved runs a command, has the registrar approve it, and runs it again.
approved() {
  "$@" 2> error.txt && return
  cat error.txt >&2
  review=$(sed -n 's/.*review approve \([0-9a-f]*\).*/\1/p' error.txt)
  { dengbei review approve $review --as registrar || dengbei review approve $review --as custodian; } >&2 && "$@"
}
enrol() { # code; reads token.txt
  dengbei node enrol --token - --config $1.yaml < token.txt
  DENGBEI_CONFIG=$1.yaml start $1
}

configure 330100 7410 7411 7412 120.21 30.25
configure 330200 7420 7421 7422 121.62 29.86
for city in 330100 330200; do
  approved dengbei network invite $city --voter > token.txt
  enrol $city
done
all_vote() { dengbei network status | grep 'voters that may fail  *1'; }
retry all_vote
dengbei network members

# The owner proposes a backup agreement and the holder approves it. The holders then fetch the backups themselves.
for city in 330100 330200; do
  approved dengbei agreement propose with-$city --owner 330000 --holder $city
  DENGBEI_CONFIG=$city.yaml approved dengbei agreement approve with-$city
done
dengbei submit 2025年收文 --credential minzheng --wait offsite=2
dengbei backup holders

# The copies are encrypted. Split the centre's keys so that any two of three officers can rebuild them, and keep a copy of the network's CA.
mkdir safe
officers=
for n in 1 2 3; do
  officers+=" --officer $(dengbei escrow officer-key -o safe/officer-$n.key | grep -o 'age1[0-9a-z]*')"
done
approved dengbei escrow split --threshold 2 --shares 3 $officers --out safe/shares
cp -a 330000/ca safe/

# Kill the node and delete its data. It held the CA, so a city takes that over and restarts before it invites the province again.
kill -9 $(cat 330000.pid)
rm -rf 330000

export DENGBEI_CONFIG=330100.yaml
dengbei network take-ca safe/ca
kill $(cat 330100.pid); wait $(cat 330100.pid)
dengbei node run 2>> 330100.log &
echo $! > 330100.pid
retry has_quorum
retry approved dengbei network invite 330000 --voter --replace > token.txt
enrol 330000

# Two officers present their shares, and the operator starts the recovery. It checks every file against its certificate.
export DENGBEI_CONFIG=330000.yaml
dengbei escrow present safe/shares/share-1.age --identity safe/officer-1.key --as custodian
dengbei escrow present safe/shares/share-3.age --identity safe/officer-3.key --as registrar
dengbei recover

# The lost disk may have had a block that nobody else knows. Two officers confirm that it had none, and only then are records given out.
approved dengbei node later-decisions --entered 1001

# The unit requests its record and the custodian approves. The restored files match the certificate issued before the disaster.
dengbei use request $number --purpose 核对 --credential minzheng | tee request.txt
request=$(grep -oE '[0-9a-f]{32}' request.txt)
dengbei use approve $request
dengbei restore $number --use $request --target restored --credential minzheng
dengbei-verify certificate.txt --policy policy.txt --files restored --lang en
cmp 2025年收文/通知.txt restored/data/通知.txt

# Stop the nodes. The directory can then be deleted.
kill $(cat *.pid); wait
