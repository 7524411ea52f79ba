package ecosystem

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// The scripts use testdata/sshd.sh. Node n0 has cgroups and isolates its GPUs, n1 has neither, and n2 has no direct links.
var sshCases = []struct{ name, script, want string }{
	{
		"only owners and exempt users", `a=$(start ann -w n0); as bob sbatch -H -w n0 --wrap true >&2
		for login in ann@n0 ann@n1 bob@n0 eve@n0 root@n0; do joined $login; done | sed "s/^$a$/A/"
		for user in ann bob unknown; do rowel pam-adopt -f ~/n0.hcl --check $user; echo $?; done
		PAM_TYPE=open_session PAM_USER=ann as bob rowel pam-adopt -f ~/n0.hcl 2>&1 | grep -o 'requires root'`,
		"A\nyou have no running job on this node\nyou have no running job on this node\nnone\nnone\n0\n1\n1\nrequires root\n",
	},
	{
		"cgroup and GPUs", `b=$(start bob -w n0 --gres=gpu:1); a=$(start ann -w n0 --gres=gpu:1 --mem=200)
		probe='grep -o ".*rowel-[^/]*" /proc/self/cgroup; echo $SLURM_JOB_GPUS $ROCR_VISIBLE_DEVICES
			for d in zero full; do head -c0 /dev/$d 2>/dev/null && echo $d; done'
		ssh -n ann@n0 "$probe" >session; echo "$probe" >next; mv next run.$a; over $a
		diff session slurm-$a.out; grep -q rowel- session && grep -v rowel- session`, "1 0\nfull\n",
	},
	{
		"concurrent logins get their own variables", `a=$(start ann -w n1); b=$(start bob -w n1)
		for i in 1 2; do joins ann@n1 $a && echo ok & joins bob@n1 $b && echo ok & joins eve@n1 none && echo ok & done | xargs`,
		"ok ok ok ok ok ok\n",
	},
	{
		"scp, sftp and srun", `a=$(start ann -w n1); echo data >file
		scp -O file ann@n1:one && scp ann@n1:one two && cat two; scp file bob@n1: || echo refused
		ssh -n ann@n1 "$HOME/bin/srun printenv SLURM_JOB_ID SLURM_STEP_ID" | sed "s/^$a$/A/"`, "data\nrefused\nA\n0\n",
	},
	{
		"sessions follow the job on all nodes", `a=$(start ann -N3); linger n0 'env -i'; linger n1; linger n2
		scontrol suspend $a; eventually all_in T; refused ann@n1 && echo suspended
		scontrol resume $a; eventually all_in S
		echo true >run.$a; eventually all_in gone && wait; refused ann@n2 && echo ended`, "suspended\nended\n",
	},
	{
		"cancel leaves a grace period", `a=$(start ann -w n0)
		ssh -n ann@n0 "exec 2>&-; cd $PWD; trap 'sleep 0.2; echo saved >out; exit' TERM; sleep 600 & touch ready; wait" &
		appears ready; scancel $a; over $a; cat out`, "saved\n",
	},
	{
		"the source job, else the newest", `a=$(start ann -N3); b=$(start ann -N3)
		joins ann@n1 $b && echo newest
		on_node n1 rowel pam-adopt -f ~/n1.hcl --check ann --require-source-job 2>&1 | grep -o 'you have 2 jobs'
		echo 'for n in n0 n1 "n1 ssh n2"; do ssh $n printenv SLURM_JOB_ID; done >out' >run.$a; over $a; sed "s/^$a$/A/" out`,
		"newest\nyou have 2 jobs\nA\nA\nA\n",
	},
	{
		"another component", `a=$(start ann -w n0 : -w n1); b=$(start ann -w n1)
		echo 'ssh n1 "printenv SLURM_JOB_ID; $HOME/bin/srun printenv SLURMD_NODENAME" >out' >run.$a; over $a; sed "s/^$((a + 1))$/A+1/" out`,
		"A+1\nn1\n",
	},
	{
		"agent restart", `a=$(start ann -w n0); linger n0; stop_agent n0
		for user in ann bob eve root; do joined $user@n0; done | sed "s/^$a$/A/"
		start_agent n0; all_in S && echo alive; scancel $a; eventually all_in gone`,
		"A\nno running job of yours was found on this node\nnone\nnone\nalive\n",
	},
	{
		"killed shim", `a=$(start ann -w n0 --no-requeue); linger n0 'env -i'
		echo 'echo $PPID >shim; sleep 600' >run.$a; eventually test -s shim; kill -9 $(<shim)
		eventually all_in gone && echo ended`, "ended\n",
	},
	{
		"exempt users need no Rowel", `a=$(start ann -w n0); mv ~/bin/rowel{,.gone}
		for user in ann eve root; do ssh -n $user@n0 id -un; done; mv ~/bin/rowel{.gone,}`, "eve\nroot\n",
	},
}

func TestSSH(t *testing.T) {
	t.Parallel()
	testenv.Program(t, "ssh", "openssh-client")
	sshd := testenv.Program(t, "sshd", "openssh-server")
	pamFile, err := filepath.Abs("../../deploy/pam/rowel-ssh")
	must(t, err)
	hardware := fakeGPUs(t)
	c := startCluster(t, defaultSpec+`rights { others_jobs = "hidden" }`, []string{"n0", "n1", "n2"},
		"SSHD="+sshd, "PAM_FILE="+pamFile, "LOGIN_NODE=login1", "AGENT_n2=direct_links = false",
		"SHARED_DIR="+hardware, fmt.Sprintf("AGENT_n0=isolate_gpus = true\nhardware_root = %q", hardware))
	const functions = ". $TESTDATA/sshd.sh\n"
	defer c.want(t, functions+"stop_agent n0; stop_agent n2", "") // they remove their cgroups
	c.want(t, functions+"start_sshd n0 n1 n2 && echo ready", "ready\n")
	for _, test := range sshCases {
		t.Run(test.name, func(t *testing.T) {
			c.want(t, functions+test.script+"\nscancel -p main; eventually no_jobs", test.want)
		})
	}
}

// fakeGPUs returns a hardware root with two AMD GPUs, whose device files are /dev/zero and /dev/full.
func fakeGPUs(t *testing.T) string {
	root := t.TempDir()
	for i, device := range []string{"1:5", "1:7"} {
		dir := fmt.Sprintf("%s/sys/bus/pci/devices/0000:0%d:00.0", root, i)
		must(t, os.MkdirAll(dir+"/drm/card", 0o755))
		must(t, os.WriteFile(dir+"/drm/card/dev", []byte(device), 0o644))
		must(t, os.WriteFile(dir+"/product_name", []byte("AMD Instinct MI210"), 0o644))
		must(t, os.Symlink("amdgpu", dir+"/driver"))
	}
	must(t, os.Symlink("/sys/devices", root+"/sys/devices"))
	return root
}
