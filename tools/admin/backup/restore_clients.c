#include "tools/admin/backup/restore_clients.h"

#include "wire/cli/say.h"

/* Returns true if the backup knows a key of the new cluster, or of one of its clients. */
static bool is_related(const struct restore_clients *self, const struct wire_access *saved,
                       const struct archive *archive)
{
    const struct wire_keys *own = wire_keys_default();
    for (size_t i = 0; own != NULL && i < own->count; i++) {
        if (wire_key_equal(&own->ways[i].cluster, &archive->cluster_key) ||
            wire_access_find(saved, &own->ways[i].own.public) != NULL)
            return true;
    }
    for (size_t i = 0; i < self->log.access.count; i++) {
        if (wire_access_find(saved, &self->log.access.entries[i].client.key) != NULL)
            return true;
    }
    return false;
}

/* The new cluster may have begun with a file from before the old one kept a list. Its clients that
 * the backup does not know were removed in between. */
static void remove_forgotten(struct restore_clients *self, const struct wire_access *saved)
{
    for (size_t i = 0; i < self->log.access.count; i++) {
        const struct wire_access_entry *entry = &self->log.access.entries[i];
        if (entry->is_removed || wire_access_date(entry) != 0 ||
            wire_access_find(saved, &entry->client.key) != NULL)
            continue;
        wire_say("the backup's cluster did not admit this cluster's client %s, so the restore "
                 "removes it",
                 entry->client.name);
        wire_list_add_removed(&self->saved, &entry->client.key);
    }
}

/* Returns NULL, or why this command's keys cannot restore the list. */
static const char *judge_own_keys(const struct restore_clients *self, const struct wire_keys *own)
{
    struct wire_list list = wire_access_merge(&self->log.access, &self->saved, WIRE_TRUST_DATES);
    const struct wire_listed *client = wire_list_find(&list, &own->ways[0].own.public);
    const bool stays_admin = client != NULL && client->right == WIRE_RIGHT_ADMIN;
    wire_list_free(&list);
    if (wire_list_is_removed(&self->saved, &own->ways[0].cluster))
        return "a rotation had dropped this cluster's key; start its nodes with the newest "
               "cluster.key, or rotate again";
    return stays_admin
               ? NULL
               : admin_problem("the key in '%s' is no admin among them; restore with a new one "
                               "from `madkv-admin keys add`, given the managers",
                               own->path);
}

int restore_clients_check(struct restore_clients *self, const struct archive_place *place,
                          const struct archive *archive)
{
    struct wire_access saved = {0};
    const char *problem = NULL;
    const int status = archive_read_access(place, archive, &saved);
    if (status == WIRE_EXIT_OK && archive->has_access) {
        problem = keys_log_read(&self->log, ADMIN_MANAGERS_MS);
        if (problem == NULL && is_related(self, &saved, archive))
            self->saved = wire_access_clients(&saved);
        else if (problem == NULL)
            wire_say(
                "this cluster does not have the backup's credentials, so it keeps its own clients");
    }
    if (self->saved.version != 0)
        remove_forgotten(self, &saved);
    wire_access_free(&saved);
    if (self->saved.version != 0 && wire_keys_default() != NULL)
        problem = judge_own_keys(self, wire_keys_default());
    if (problem != NULL)
        wire_say(
            "cannot restore the backup's clients: %s. --without_clients restores only the pairs",
            problem);
    return problem == NULL ? status : WIRE_EXIT_FAILED;
}

int restore_clients_order(struct restore_clients *self, const struct archive_place *place)
{
    const struct wire_keys *own = wire_keys_default();
    struct wire_list list = {0};
    if (self->saved.version == 0)
        return WIRE_EXIT_OK;
    if (self->log.access.version == 0) { /* only a later order outranks the nodes' files */
        keys_log_prepare(&self->log, &list);
        keys_log_order(&self->log, &list);
        wire_list_free(&list);
    }
    list = wire_access_merge(&self->log.access, &self->saved, WIRE_TRUST_DATES);
    keys_log_order(&self->log, &list);
    keys_log_warn_of_conflicts(&self->saved, &list, place->path);
    wire_list_free(&list);
    if (own != NULL && wire_list_is_removed(&self->saved, &own->ways[own->count - 1].cluster))
        wire_warn("a rotation had dropped the old key in '%s'; nodes that have it trust it until "
                  "you restart them",
                  own->path);
    const char *problem = keys_log_await(&self->log, false);
    if (problem != NULL)
        wire_say("the managers have the backup's clients, but %s; repeat the command", problem);
    return problem == NULL ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

void restore_clients_free(struct restore_clients *self)
{
    wire_access_free(&self->log.access);
    wire_list_free(&self->saved);
}
