/*
 * rowel-pmix runs libpmix's server for the tasks of one job step on one node. It only translates between libpmix's
 * callbacks and messages; package core/agent/internal/pmi starts it and makes every decision.
 *
 * Descriptor 3 carries messages in both directions. A message is a list of fields; the message and each field follow
 * their length as four big-endian bytes. The first two fields are an operation and an ID. Each request gets a "reply"
 * with the same ID, which has a third field only on success. The program ends when descriptor 3 is closed.
 *
 * Descriptor 4 delivers the tasks' connections: see accept.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <pmix.h>
#include <pmix_server.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#if PMIX_VERSION_MAJOR < 2 || (PMIX_VERSION_MAJOR == 2 && PMIX_VERSION_MINOR < 2)
#error rowel-pmix requires libpmix 2.2 or later
#endif
#ifndef PMIX_REGEX
#define LAYOUT_TYPE PMIX_STRING
#else
#define LAYOUT_TYPE PMIX_REGEX
#endif

#define PROTOCOL "1" /* pmix.Protocol */
enum { MESSAGES = 3, CONNECTIONS = 4 };

typedef struct {
    char *data;
    size_t size;
} field;

/* A request that waits for its reply. Its address is its ID. */
typedef struct {
    pmix_op_cbfunc_t done;
    pmix_modex_cbfunc_t done_with_data;
    void *context;
} request;

static pmix_nspace_t step;

static void fail(const char *what, const char *why) {
    fprintf(stderr, "%s: %s\n", what, why);
    _exit(1);
}

static void check(const char *what, pmix_status_t status) {
    if (status != PMIX_SUCCESS && status != PMIX_OPERATION_SUCCEEDED) fail(what, PMIx_Error_string(status));
}

static void *allocate(size_t count, size_t size) {
    void *memory = calloc(count + 1, size); /* one more, which terminates a string */
    if (!memory) fail("allocate", strerror(errno));
    return memory;
}

/*
 * libpmix listens on a loopback TCP port and believes the user ID that a client claims. These definitions replace the
 * C library's, so that libpmix never reads from that port. The parent accepts the tasks' connections on a port of its
 * own, checks their owner and sends them here; it then connects to libpmix's port only to make libpmix call accept.
 */
int accept4(int listener, __SOCKADDR_ARG address, socklen_t *length, int flags) {
    int connection = syscall(SYS_accept4, listener, address, length, flags);
    if (connection < 0) return -1;
    close(connection);
    char byte, control[CMSG_SPACE(sizeof(int))] __attribute__((aligned(sizeof(size_t))));
    struct iovec data = {&byte, 1};
    struct msghdr message = {.msg_iov = &data, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof control};
    if (recvmsg(CONNECTIONS, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) <= 0) {
        errno = EAGAIN;
        return -1;
    }
    if (!CMSG_FIRSTHDR(&message)) fail("receive a task's connection", "too many open files");
    memcpy(&connection, CMSG_DATA(CMSG_FIRSTHDR(&message)), sizeof connection);
    return connection;
}

int accept(int listener, __SOCKADDR_ARG address, socklen_t *length) { return accept4(listener, address, length, 0); }

/*
 * A task in a user namespace claims IDs that mean nothing here, such as root's, and libpmix would refuse it. The parent
 * has checked the true owner, so this corrects the claims. libpmix reads a handshake in one call, and nothing later
 * with recv. It begins with the name of a security module and the size of its credential.
 */
ssize_t recv(int connection, void *buffer, size_t capacity, int flags) {
    static const char native[] = {'n', 'a', 't', 'i', 'v', 'e', 0, 0, 0, 0, 8};
    const uint32_t ids[] = {geteuid(), getegid()};
    ssize_t size = recvfrom(connection, buffer, capacity, flags, NULL, NULL);
    if (size >= (ssize_t)(sizeof native + sizeof ids) && !memcmp(buffer, native, sizeof native))
        memcpy((char *)buffer + sizeof native, ids, sizeof ids);
    return size;
}

/* Messages */

static field text(const char *string) { return (field){(char *)string, string ? strlen(string) : 0}; }

static char *string_of(field f) { return memcpy(allocate(f.size, 1), f.data, f.size); }

static int is(field f, const char *string) { return f.size == strlen(string) && !memcmp(f.data, string, f.size); }

static long long number(field f) {
    char *digits = string_of(f);
    long long value = strtoll(digits, NULL, 10);
    free(digits);
    return value;
}

static pmix_proc_t task(field rank) {
    pmix_proc_t proc = {.rank = number(rank)};
    memcpy(proc.nspace, step, sizeof step);
    return proc;
}

/* next removes the first field from a list. */
static field next(field *list) {
    uint32_t size;
    if (list->size < 4) fail("read a message", "a field is missing");
    memcpy(&size, list->data, 4);
    field first = {list->data + 4, ntohl(size)};
    if (first.size > list->size - 4) fail("read a message", "a field is truncated");
    *list = (field){first.data + first.size, list->size - 4 - first.size};
    return first;
}

static FILE *input, *output;

/* receive returns the next message, which the caller frees. Its data is NULL at the end of the input. */
static field receive(void) {
    uint32_t size;
    if (fread(&size, 4, 1, input) != 1) return (field){0};
    field message = {allocate(ntohl(size), 1), ntohl(size)};
    if (fread(message.data, 1, message.size, input) != message.size) fail("read a message", "it is truncated");
    return message;
}

static void send_message(int count, const field *fields) {
    uint32_t size = 0;
    for (int i = 0; i < count; i++) size += 4 + fields[i].size;
    flockfile(output);
    fwrite(&(uint32_t){htonl(size)}, 4, 1, output);
    for (int i = 0; i < count; i++) {
        fwrite(&(uint32_t){htonl(fields[i].size)}, 4, 1, output);
        if (fields[i].size) fwrite(fields[i].data, 1, fields[i].size, output);
    }
    fflush(output);
    funlockfile(output);
}

/* ask sends a request about some ranks: a comma-separated list, or "all". */
static pmix_status_t ask(const char *operation, const pmix_proc_t *procs, size_t count, field a, field b, request r) {
    for (size_t i = 0; i < count; i++)
        if (!PMIX_CHECK_NSPACE(procs[i].nspace, step)) return PMIX_ERR_NOT_FOUND;
    char id[24], *ranks = allocate(count, 12), *end = ranks;
    for (size_t i = 0; i < count; i++) {
        if (procs[i].rank == PMIX_RANK_WILDCARD) {
            strcpy(ranks, "all");
            break;
        }
        end += sprintf(end, i ? ",%u" : "%u", procs[i].rank);
    }
    sprintf(id, "%p", memcpy(allocate(1, sizeof r), &r, sizeof r));
    send_message(5, (field[]){text(operation), text(id), text(ranks), a, b});
    free(ranks);
    return PMIX_SUCCESS;
}

static void finish(const char *id, field result, char *message) {
    request *r;
    if (sscanf(id, "%p", (void **)&r) != 1) fail("read a reply", "invalid ID");
    pmix_status_t status = result.size ? PMIX_SUCCESS : PMIX_ERR_NOT_FOUND;
    field data = result.size ? next(&result) : result;
    if (r->done_with_data) {
        r->done_with_data(status, data.data, data.size, r->context, free, message);
    } else {
        if (r->done) r->done(status, r->context);
        free(message);
    }
    free(r);
}

/* libpmix's callbacks */

static const field none;

static pmix_status_t on_connect(const pmix_proc_t *proc, void *object, pmix_op_cbfunc_t done, void *context) {
    return ask("connected", proc, 1, none, none, (request){.done = done, .context = context});
}

static pmix_status_t on_finalize(const pmix_proc_t *proc, void *object, pmix_op_cbfunc_t done, void *context) {
    return ask("finalized", proc, 1, none, none, (request){.done = done, .context = context});
}

static pmix_status_t on_abort(const pmix_proc_t *proc, void *object, int status, const char message[],
                              pmix_proc_t procs[], size_t count, pmix_op_cbfunc_t done, void *context) {
    char code[16];
    sprintf(code, "%d", status);
    return ask("abort", proc, 1, text(code), text(message), (request){.done = done, .context = context});
}

static pmix_status_t on_fence(const pmix_proc_t procs[], size_t count, const pmix_info_t info[], size_t infos,
                              char *data, size_t size, pmix_modex_cbfunc_t done, void *context) {
    return ask("fence", procs, count, (field){data, size}, none, (request){.done_with_data = done, .context = context});
}

static pmix_status_t on_modex(const pmix_proc_t *proc, const pmix_info_t info[], size_t infos,
                              pmix_modex_cbfunc_t done, void *context) {
    return ask("modex", proc, 1, none, none, (request){.done_with_data = done, .context = context});
}

static pmix_status_t on_spawn(const pmix_proc_t *proc, const pmix_info_t info[], size_t infos, const pmix_app_t apps[],
                              size_t count, pmix_spawn_cbfunc_t done, void *context) {
    ask("spawn", proc, 1, none, none, (request){0});
    return PMIX_ERR_NOT_SUPPORTED;
}

/* libpmix removes a dead rank's shared-memory files itself, but only if this callback exists. */
static pmix_status_t on_control(const pmix_proc_t *proc, const pmix_proc_t targets[], size_t count,
                                const pmix_info_t info[], size_t infos, pmix_info_cbfunc_t done, void *context) {
    return PMIX_ERR_NOT_SUPPORTED;
}

static void on_local_data(pmix_status_t status, char *data, size_t size, void *id) {
    send_message(status == PMIX_SUCCESS ? 3 : 2, (field[]){text("reply"), text(id), {data, size}});
    free(id);
}

/* Start-up */

/* attributes converts a list of keys, each with a type and a value. */
static pmix_data_array_t *attributes(field list) {
    pmix_data_array_t *array = allocate(1, sizeof *array);
    for (field rest = list; rest.size; array->size++) next(&rest), next(&rest), next(&rest);
    array->type = PMIX_INFO;
    array->array = allocate(array->size, sizeof(pmix_info_t));
    for (pmix_info_t *info = array->array; list.size; info++) {
        field key = next(&list), type = next(&list), value = next(&list);
        memcpy(info->key, key.data, key.size < PMIX_MAX_KEYLEN ? key.size : PMIX_MAX_KEYLEN);
        if (is(type, "string")) {
            info->value = (pmix_value_t){PMIX_STRING, {.string = string_of(value)}};
        } else if (is(type, "bool")) {
            info->value = (pmix_value_t){PMIX_BOOL, {.flag = is(value, "true")}};
        } else if (is(type, "uint16")) {
            info->value = (pmix_value_t){PMIX_UINT16, {.uint16 = number(value)}};
        } else if (is(type, "uint32")) {
            info->value = (pmix_value_t){PMIX_UINT32, {.uint32 = number(value)}};
        } else if (is(type, "rank")) {
            info->value = (pmix_value_t){PMIX_PROC_RANK, {.rank = number(value)}};
        } else if (is(type, "array")) {
            info->value = (pmix_value_t){PMIX_DATA_ARRAY, {.darray = attributes(value)}};
        } else if (is(type, "nodes") || is(type, "ranks")) {
            char *name = string_of(key), *plain = string_of(value), *map;
            check(name, is(type, "nodes") ? PMIx_generate_regex(plain, &map) : PMIx_generate_ppn(plain, &map));
            PMIX_INFO_LOAD(info, name, map, LAYOUT_TYPE);
        } else {
            fail("unknown attribute type", string_of(type));
        }
    }
    return array;
}

/* release frees the arrays within a result of attributes, which take kilobytes for every rank of the step. */
static void release(pmix_data_array_t *array) {
    pmix_info_t *all = array->array;
    for (size_t i = 0; i < array->size; i++)
        if (all[i].value.type == PMIX_DATA_ARRAY) release(all[i].value.data.darray);
    free(all);
    free(array);
}

/*
 * libpmix 3 files these values under the node, but a client that does not know the server's exact version looks under
 * the job. This repeats them there, in the array's spare element.
 */
static void repeat_node_values(pmix_data_array_t *job) {
    pmix_info_t *all = job->array, *values = allocate(job->size, sizeof *values);
    pmix_data_array_t *array = allocate(1, sizeof *array);
    *array = (pmix_data_array_t){.type = PMIX_INFO, .size = 1, .array = values};
    values[0] = (pmix_info_t){PMIX_RANK, .value = {PMIX_PROC_RANK, {.rank = PMIX_RANK_WILDCARD}}};
    for (size_t i = 0; i < job->size; i++)
        if (!strcmp(all[i].key, PMIX_LOCAL_PEERS) || !strcmp(all[i].key, PMIX_LOCAL_SIZE)) values[array->size++] = all[i];
    all[job->size++] = (pmix_info_t){"pmix.pdata", .value = {PMIX_DATA_ARRAY, {.darray = array}}};
}

/* Older versions of libpmix do not wait for a registration that has no callback. */
static sem_t registered;

static void on_registered(pmix_status_t status, void *context) {
    check("register the step and its tasks", status);
    sem_post(&registered);
}

static void await(const char *what, pmix_status_t status) {
    check(what, status);
    while (status == PMIX_SUCCESS && sem_wait(&registered)) continue;
}

/* start handles the first message: the server's attributes, the step's name and attributes, and the local ranks. */
static void start(field message) {
    static pmix_server_module_t callbacks = {
        .client_connected = on_connect, .client_finalized = on_finalize, .abort = on_abort, .fence_nb = on_fence,
        .direct_modex = on_modex, .spawn = on_spawn, .job_control = on_control,
    };
    pmix_data_array_t *server = attributes(next(&message));
    check("start libpmix", PMIx_server_init(&callbacks, server->array, server->size));
    snprintf(step, sizeof step, "%s", string_of(next(&message)));
    pmix_data_array_t *job = attributes(next(&message));
    if (PMIX_VERSION_MAJOR == 3) repeat_node_values(job);
    int local = 0;
    for (field rest = message; rest.size; local++) next(&rest);
    sem_init(&registered, 0, 0);
    await("register the step", PMIx_server_register_nspace(step, local, job->array, job->size, on_registered, NULL));
    release(job); /* libpmix has made its copies */
    pmix_proc_t proc = {0};
    while (message.size) {
        proc = task(next(&message));
        await("register a task", PMIx_server_register_client(&proc, geteuid(), getegid(), NULL, on_registered, NULL));
    }
    char **variables = NULL;
    check("read libpmix's address", PMIx_server_setup_fork(&proc, &variables));
    for (; *variables; variables++) {
        char *address = strstr(*variables, ";tcp4://");
        if (address && !strncmp(*variables, "PMIX_SERVER_URI", 15)) {
            send_message(2, (field[]){text("ready"), text(address + 8)});
            return;
        }
    }
    fail("read libpmix's address", "it has no IPv4 address");
}

int main(int argc, char **argv) {
    if (argc == 2 && !strcmp(argv[1], "--version")) {
        printf("rowel-pmix protocol " PROTOCOL ", %s\n", PMIx_Get_version());
        return 0;
    }
    if (argc != 3 || strcmp(argv[1], "serve")) fail("rowel-pmix", "only srun starts this program; try --version");
    if (strcmp(argv[2], PROTOCOL)) fail("version mismatch", "rebuild the helper with \"rowel pmix-helper\"");
    /* Signals to the job are meant for its tasks, which need this server until they exit. */
    int ignored[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGXCPU, SIGPIPE};
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++) signal(ignored[i], SIG_IGN);
    input = fdopen(MESSAGES, "r"), output = fdopen(dup(MESSAGES), "w");
    if (!input || !output) fail("open descriptor 3", strerror(errno));
    start(receive());
    for (field message; (message = receive()).data;) {
        field rest = message, operation = next(&rest);
        char *id = string_of(next(&rest));
        if (is(operation, "reply")) {
            finish(id, rest, message.data);
            free(id);
            continue;
        }
        if (!is(operation, "modex")) fail("unknown operation", string_of(operation));
        pmix_proc_t proc = task(next(&rest));
        pmix_status_t status = PMIx_server_dmodex_request(&proc, on_local_data, id);
        if (status != PMIX_SUCCESS) on_local_data(status, NULL, 0, id);
        free(message.data);
    }
    /* If libpmix hangs while it cleans up, the parent may no longer be there to kill this process. */
    signal(SIGALRM, SIG_DFL);
    alarm(2);
    PMIx_server_finalize();
    return 0;
}
