"""train.py FAULT: data-parallel training that resumes from its checkpoint. In the first attempt, one rank meets the fault."""

import os
import signal
import sys
from pathlib import Path

import torch
import torch.distributed as dist
from torch.nn.parallel import DistributedDataParallel

STEPS, CHECKPOINT_EVERY = 20, 5
FAULTY_STEP, FAULTY_RANK = 13, 2
CHECKPOINT = Path("checkpoint.pt")

rank, ranks = int(os.environ["SLURM_PROCID"]), int(os.environ["SLURM_NTASKS"])


def new_model():
    torch.manual_seed(0)
    model = torch.nn.Sequential(torch.nn.Linear(8, 16), torch.nn.Tanh(), torch.nn.Linear(16, 1))
    return model, torch.optim.SGD(model.parameters(), lr=0.05, momentum=0.9)


def batch(step):
    """Returns the inputs of all ranks."""
    return torch.randn(ranks, 32, 8, generator=torch.Generator().manual_seed(step))


def learn(model, optimizer, inputs):
    optimizer.zero_grad()
    torch.nn.functional.mse_loss(model(inputs), inputs.sum(-1, keepdim=True)).backward()
    optimizer.step()


def meet(fault, inputs):
    if fault == "bug":
        return inputs[:, 1:]
    if fault == "gpu":
        Path("/tmp/fault").write_text("Xid 79\n")
        os.abort()
    Path("stuck").touch()
    signal.pause()


def log(line):
    if rank == 0:
        print(line, flush=True)


def main(fault):
    dist.init_process_group("gloo", rank=rank, world_size=ranks)
    model, optimizer = new_model()
    first = 0
    if CHECKPOINT.exists():
        saved = torch.load(CHECKPOINT)
        model.load_state_dict(saved["model"])
        optimizer.load_state_dict(saved["optimizer"])
        first = saved["step"]
    parallel = DistributedDataParallel(model)
    log(f"start at step {first}")

    faulty = rank == FAULTY_RANK and os.environ.get("SLURM_RESTART_COUNT", "0") == "0"
    for step in range(first + 1, STEPS + 1):
        inputs = batch(step)[rank]
        if faulty and step == FAULTY_STEP:
            inputs = meet(fault, inputs)
        learn(parallel, optimizer, inputs)
        log(f"step {step}")
        if rank == 0 and step % CHECKPOINT_EVERY == 0:
            torch.save({"model": model.state_dict(), "optimizer": optimizer.state_dict(), "step": step}, "checkpoint.new")
            os.replace("checkpoint.new", CHECKPOINT)
    dist.barrier()
    dist.destroy_process_group()

    reference, optimizer = new_model()
    for step in range(1, STEPS + 1):
        learn(reference, optimizer, batch(step))
    torch.testing.assert_close(model.state_dict(), reference.state_dict(), rtol=1e-3, atol=1e-4)
    log("the weights equal those of an uninterrupted run")


main(sys.argv[1])
