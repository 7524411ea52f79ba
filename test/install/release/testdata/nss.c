// The NSS module "directory", which stands in for SSSD or LDAP. It knows the user ann.
#include <nss.h>
#include <pwd.h>
#include <string.h>

static const struct passwd ann = {"ann", "x", 5000, 5000, "", "/tmp", "/bin/sh"};

enum nss_status _nss_directory_getpwuid_r(uid_t uid, struct passwd *found, char *buffer, size_t size, int *error) {
	*found = ann;
	return uid == ann.pw_uid ? NSS_STATUS_SUCCESS : NSS_STATUS_NOTFOUND;
}

enum nss_status _nss_directory_getpwnam_r(const char *name, struct passwd *found, char *buffer, size_t size, int *error) {
	*found = ann;
	return strcmp(name, ann.pw_name) == 0 ? NSS_STATUS_SUCCESS : NSS_STATUS_NOTFOUND;
}
