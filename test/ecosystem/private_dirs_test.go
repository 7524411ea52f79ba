package ecosystem

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// Node n0 has cgroups and keeps the test's directory. On n1, only the agent keeps its spool and programs, which are
// below /tmp, and SLURM_TMPDIR.
const (
	privateN0 = "AGENT_n0=private_dirs = [\"/tmp\", \"/dev/shm\"]\nprivate_keep = [env.HOME, \"/tmp/kept\"]"
	privateN1 = "AGENT_n1=private_dirs = [\"/tmp\", \"/var/tmp:noexec\", \"/dev/shm:size=1m\"]\n" +
		"private_base_dir = \"/run/base-%n\"\ncontrol_groups = \"off\""
)

var privateCases = []struct{ name, script, want string }{
	{
		"script and steps share them", `as ann sbatch --wait -N2 -o out --wrap '
			echo script | tee /tmp/a >/dev/shm/a
			srun sh -c "echo \$SLURMD_NODENAME | tee -a /tmp/a >>/dev/shm/a"
			sbcast /tmp/a $SLURM_TMPDIR/b
			srun -l sh -c "cat /tmp/a /dev/shm/a $SLURM_TMPDIR/b | xargs" | sort
			srun -N1 -w n0 grep -q rowel- /proc/self/cgroup && grep -q rowel- /proc/self/cgroup && echo confined' >&2
		cat out; ls "$HOME"/n?.tmp/a /dev/shm/a`, "0: script n0 script n0 script n0\n1: n1 n1 script n0\nconfined\n",
	},
	{
		"jobs do not see each other's", `a=$(start ann -N2); b=$(start ann -N2); touch "$HOME"/n{0,1}.tmp/node /dev/shm/node
		for n in n0 n1; do
			within $a $n 'touch /tmp/secret /dev/shm/secret; ls /tmp/secret /dev/shm/secret /tmp/node /dev/shm/node'
			within $b $n 'find /tmp /var/tmp /dev/shm /run -name secret'
		done | xargs`, "/dev/shm/secret /tmp/secret /dev/shm/secret /tmp/secret\n",
	},
	{
		"options", `as ann srun -w n1 sh -c 'df --output=size /dev/shm | tail -1 | xargs; stat -c %a /tmp /var/tmp /dev/shm
			for dir in /tmp /var/tmp; do cp /bin/true $dir; $dir/true; echo $?; done'`, "1024\n1777\n1777\n1777\n0\n126\n",
	},
	{
		"umask, programs and task prolog", `printf '#!/bin/sh\ncp /bin/echo /tmp/made' >prolog; chmod +x prolog
		for n in n0 n1; do
			(umask 027; as ann sbatch --wait -w $n -o out --wrap 'umask; srun --task-prolog=$PWD/prolog /tmp/made hello' >&2); xargs <out
		done`, "0027 hello\n0027 hello\n",
	},
	{
		"output and working directory below /tmp", `mkdir -m 777 "$HOME/n1.tmp/work"
		as ann sbatch --wait -w n1 -D /tmp/work -o out --wrap 'pwd; srun pwd' >&2; cut -c1-57 "$HOME/n1.tmp/work/out"`,
		"rowel: warning: working directory \"/tmp/work\" is hidden b\n/tmp\n/tmp\n",
	},
	{
		"output of tasks outlasts the job", `for n in n0 n1; do echo old >"$HOME/$n.tmp/root.$n"; echo old >"$HOME/$n.tmp/again.$n"; done
		chown ann "$HOME"/n?.tmp/again.*
		as ann sbatch --wait -N2 -o out --wrap 'umask 077; srun -o /tmp/logs/task.%t -e /tmp/again.%N echo task
			srun -o /tmp/root.%N true 2>&1 | grep -om1 "permission denied"; srun -N1 -o /tmp/all echo all; cat /tmp/all' >&2
		cat out "$HOME"/n?.tmp/{logs/*,again.*,root.*,all}; stat -c %U:%a "$HOME"/n1.tmp/logs/*`,
		"permission denied\nall\ntask\ntask\nold\nold\nann:600\n",
	},
	{
		"a kept path is no link", `kept=$HOME/n0.tmp/kept; mkdir -p closed/open; chmod 700 closed; touch closed/open/file
		ln -s "$PWD/closed/open" "$kept"; as ann srun -w n0 ls /tmp/kept || echo missing
		rm "$kept"; mkdir -m 777 "$kept"; as ann srun -w n0 touch /tmp/kept/new; eventually cleared; ls "$kept"`, "missing\nnew\n",
	},
	{
		"later mounts of the node", `a=$(start ann -N2); within $a n1 true
		mkdir late; mount -t tmpfs tmpfs late; echo mounted >late/file
		for n in n0 n1; do within $a $n 'cat late/file'; done; umount late`, "mounted\nmounted\n",
	},
	{
		"ssh requires pam_namespace", `a=$(start ann -w n0)
		ssh -n ann@n0 echo admitted 2>&1 | grep -o 'admitted\|add pam_namespace'
		grep -c rowel-private "/proc/$(<"$HOME/ssh/n0.pid")/mountinfo"`, "add pam_namespace\n0\n",
	},
	{
		"ssh sessions share them", `enable_namespaces "$HOME/manual" n0 n0 n1; a=$(start ann -N2); b=$(start bob -N2)
		for n in n0 n1; do
			ssh -n ann@$n 'echo session | tee /tmp/a >/dev/shm/a'
			within $a $n 'cat /tmp/a /dev/shm/a; echo step >/tmp/b'
			ssh -n ann@$n "cat /tmp/b; $HOME/bin/srun -N1 -w $n cat /tmp/b"
			for user in bob eve root; do ssh -n $user@$n 'cat /tmp/a /dev/shm/a || id -un'; done
		done | xargs -L7`, strings.Repeat("session session step step bob eve root\n", 2),
	},
	{
		"agent restart", `a=$(start ann -N2)
		for n in n0 n1; do
			within $a $n 'echo kept | tee /tmp/a >/dev/shm/a'; stop_agent $n; start_agent $n
			eventually within $a $n 'cat /tmp/a /dev/shm/a'
		done | xargs`, "kept kept kept kept\n",
	},
	{
		"requeue and links", `mkdir -m 777 precious; touch precious/file; a=$(start ann -w n1)
		within $a n1 "ln -s $PWD/precious /tmp/link; mkdir -p /tmp/closed/d; chmod 0 /tmp/closed"; first=$(stores)
		rm up.$a; scontrol requeue $a; eventually test ! -e "$first"; appears up.$a
		within $a n1 'ls -d /tmp/link /tmp/closed || echo empty'; ls precious`, "empty\nfile\n",
	},
	{
		"killed shim", `a=$(start ann -w n0 --no-requeue); stores | wc -l
		echo 'touch /tmp/a; echo $PPID >shim; sleep 600' >run.$a; eventually test -s shim
		stop_agent n0; kill -9 $(<shim); start_agent n0; over $a`, "1\n",
	},
	{
		"an agent without the right", `printf '%s\n' 'insecure = true' "data_dir = \"$PWD/data\"" 'agent {' \
			'controllers = ["127.0.0.1:6817"]' 'private_dirs = ["/tmp"]' '}' >agent.hcl
		as ann rowel agent -config agent.hcl 2>&1 | grep -o 'cannot provide agent.private_dirs'; echo ${PIPESTATUS[0]}`,
		"cannot provide agent.private_dirs\n78\n",
	},
}

const (
	privateFunctions = `. "$TESTDATA/private.sh"` + "\n"
	stopAgents       = "stop_agent n0; stop_agent n1" // they remove their cgroups
)

// codeOfManual returns the block of code in a page that contains a text.
func codeOfManual(t *testing.T, page, text string) string {
	t.Helper()
	for _, block := range regexp.MustCompile("(?ms)^```\\w+\n(.*?)^```$").FindAllStringSubmatch(readFile(t, "../../docs/"+page), -1) {
		if strings.Contains(block[1], text) {
			return block[1]
		}
	}
	t.Fatalf("%s has no code with %q", page, text)
	return ""
}

// startSSHSite starts n0 and n1 with an sshd each. The file "manual" has the commands that enable pam_namespace.
func startSSHSite(t *testing.T, variables ...string) *cluster {
	t.Helper()
	testenv.Program(t, "ssh", "openssh-client")
	pamFile, err := filepath.Abs("../../deploy/pam/rowel-ssh")
	must(t, err)
	variables = append(variables, "SSHD="+testenv.Program(t, "sshd", "openssh-server"), "PAM_FILE="+pamFile, "LOGIN_NODE=login1")
	c := startCluster(t, defaultSpec, []string{"n0", "n1"}, variables...)
	must(t, os.WriteFile(filepath.Join(c.dir, "manual"), []byte(codeOfManual(t, "ssh.md", "pam_namespace")), 0o644))
	c.want(t, privateFunctions+`sed -i "s|env.HOME|\"$HOME\"|" ~/n0.hcl # PAM lacks the variable
mount -t tmpfs tmpfs /etc/security/namespace.d && start_sshd n0 n1 && echo ready`, "ready\n")
	return c
}

func TestPrivateDirectories(t *testing.T) {
	t.Parallel()
	c := startSSHSite(t, privateN0, privateN1)
	defer c.want(t, privateFunctions+stopAgents, "")
	for _, test := range privateCases {
		t.Run(test.name, func(t *testing.T) {
			c.want(t, privateFunctions+test.script+"\nscancel -p main; eventually no_jobs; eventually cleared", test.want)
		})
	}
}

func TestPrivateDirectoriesInContainers(t *testing.T) {
	t.Parallel()
	const agent = "private_dirs = [\"/tmp\", \"/var/tmp\", \"/dev/shm\"]\nprivate_keep = [env.HOME]\ncontrol_groups = \"off\""
	c := startContainerSite(t, importedPyxis, "AGENT_n0="+agent, "AGENT_n1="+agent+"\ntmp_dir = \"/tmp\"")
	c.want(t, containerFunctions+`chmod 666 /run/fuse; anns_job -N2 <<'END'
srun sh -c 'echo step | tee /tmp/a /var/tmp/a /dev/shm/a >$SLURM_TMPDIR/c'
srun --container-image $IMAGE sh -c 'cat /tmp/a /var/tmp/a /dev/shm/a $SLURM_TMPDIR/c | xargs; echo container | tee /tmp/b >/dev/shm/b'
srun sh -c 'cat /tmp/b /dev/shm/b | xargs'
srun --ntasks-per-node=2 -O --mpi=pmix --container-image $IMAGE /opt/world | sort
srun --ntasks-per-node=2 -O --mpi=pmix ${IMAGE%/*}/world | sort
END
as ann sbatch --wait -o out --container-image "$HOME/image.sqsh" --wrap 'ls /tmp/a /tmp/b || echo script' >&2; tail -1 out`,
		strings.Repeat("step step step step\n", 2)+strings.Repeat("container container\n", 2)+world("0011")+world("0011")+"script\n")
}
