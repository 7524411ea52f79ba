// Package mail sends the job notifications of --mail-type. It follows the state on the leader, and passes
// each message to a configured program, like Slurm's MailProg.
//
// Delivery is best effort and blocks nothing. A program that hangs is killed, and messages beyond a long queue
// are dropped and counted in the log. The program is
// run without a shell, and addresses are validated so that it cannot mistake them for options or commands.
package mail
