openapi: 3.1.0
info:
  title: madkv-http
  version: "1"
  description: >
    Keys, transactions, watches, locks and leases of a MadKV cluster. The page http.md of the manual explains them.
    A key in a path or a query is any bytes, percent-encoded. In JSON, bytes that are not UTF-8 stand in a field whose
    name ends with _base64. A reply without the field "outcome", or no reply, leaves the outcome of a write unknown.
servers: [{url: "http://127.0.0.1:3680"}]
security: [{}, {token: []}]

paths:
  /v1/keys/{key}:
    parameters: &keyed
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/name"
      - $ref: "#/components/parameters/timeout_ms"
    get:
      operationId: get
      summary: Reads a key.
      parameters: &conditions
        - $ref: "#/components/parameters/If-Match"
        - $ref: "#/components/parameters/If-None-Match"
      responses: &read
        "200":
          description: The body is the value.
          headers:
            ETag: {description: The version in quotes., required: true, schema: {type: string}}
            MadKV-TTL-Ms: {description: "The rest of the TTL, if the key has one.", schema: {type: integer}}
          content: {application/octet-stream: {}}
        "304": {description: If-None-Match names the key's version.}
        4XX: {$ref: "#/components/responses/refusal"}
        5XX: {$ref: "#/components/responses/refusal"}
    head:
      operationId: head
      summary: Reads a key's version, TTL and size.
      parameters: *conditions
      responses: *read
    put:
      operationId: put
      summary: Sets a key to the body. Without ttl_ms the key has no TTL.
      parameters:
        - $ref: "#/components/parameters/ttl_ms"
        - $ref: "#/components/parameters/lock"
        - $ref: "#/components/parameters/token"
        - $ref: "#/components/parameters/If-Match"
        - $ref: "#/components/parameters/If-None-Match"
        - $ref: "#/components/parameters/Idempotency-Key"
      requestBody: {description: At most 1 MiB., content: {application/octet-stream: {}}}
      responses: &written
        "200":
          description: The write was applied. "found" says whether the key existed before.
          headers: {ETag: {description: The new version in quotes., schema: {type: string}}}
          content:
            application/json:
              schema:
                allOf: [{$ref: "#/components/schemas/applied"}, {$ref: "#/components/schemas/item"}]
                unevaluatedProperties: false
        4XX: {$ref: "#/components/responses/refusal"}
        5XX: {$ref: "#/components/responses/refusal"}
    delete:
      operationId: delete
      summary: Removes a key, if it exists.
      parameters:
        - $ref: "#/components/parameters/lock"
        - $ref: "#/components/parameters/token"
        - $ref: "#/components/parameters/If-Match"
        - $ref: "#/components/parameters/If-None-Match"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses: *written

  /v1/counters/{key}:
    parameters: *keyed
    post:
      operationId: add
      summary: Adds to the whole number that a key holds, and returns the sum as "value". Without ttl_ms the TTL stays.
      parameters:
        - {name: by, in: query, schema: {type: integer, format: int64, default: 1}}
        - $ref: "#/components/parameters/ttl_ms"
        - {name: new_ttl_ms, in: query, description: A TTL that only a new key gets., schema: {type: integer, format: int64, minimum: 1}}
        - $ref: "#/components/parameters/lock"
        - $ref: "#/components/parameters/token"
        - $ref: "#/components/parameters/If-Match"
        - $ref: "#/components/parameters/If-None-Match"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses: *written

  /v1/keys:
    get:
      operationId: list
      summary: Reads one page of a range, in byte order. The page is no snapshot.
      parameters:
        - {name: prefix, in: query, schema: {type: string}}
        - {name: from, in: query, description: The lowest key., schema: {type: string}}
        - {name: to, in: query, description: The highest key., schema: {type: string}}
        - {name: after, in: query, description: The page begins behind this key., schema: {type: string}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 1000}}
        - {name: reverse, in: query, schema: {type: boolean}}
        - {name: keys_only, in: query, schema: {type: boolean}}
        - $ref: "#/components/parameters/timeout_ms"
      responses:
        "200":
          description: A page, which may have fewer pairs than the limit.
          content:
            application/json:
              schema:
                type: object
                required: [pairs]
                additionalProperties: false
                properties:
                  pairs:
                    type: array
                    items:
                      allOf: [{$ref: "#/components/schemas/key"}, {$ref: "#/components/schemas/value"}]
                      unevaluatedProperties: false
                  next: {type: string, description: The path and query of the next page. The last page has none.}
        4XX: {$ref: "#/components/responses/refusal"}
        5XX: {$ref: "#/components/responses/refusal"}

  /v1/txn:
    post:
      operationId: transact
      summary: Does all operations at once if all conditions hold, and otherwise none.
      parameters:
        - $ref: "#/components/parameters/lock"
        - $ref: "#/components/parameters/token"
        - $ref: "#/components/parameters/timeout_ms"
        - $ref: "#/components/parameters/Idempotency-Key"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/transaction"}}}
      responses:
        "200":
          description: The transaction was applied. Each operation has one result.
          content:
            application/json:
              schema:
                allOf: [{$ref: "#/components/schemas/applied"}]
                properties:
                  results: {type: array, items: {$ref: "#/components/schemas/item", unevaluatedProperties: false}}
                unevaluatedProperties: false
        4XX: {$ref: "#/components/responses/refusal"}
        5XX: {$ref: "#/components/responses/refusal"}

  /v1/watch:
    get:
      operationId: watch
      summary: Lists keys, and then streams their changes. Without key, prefix or lock it watches all keys.
      parameters:
        - {name: key, in: query, schema: {type: string}}
        - {name: prefix, in: query, schema: {type: string}}
        - {name: lock, in: query, description: Watches the holders of this lock., schema: {type: string}}
        - {name: place, in: query, description: Goes on behind the event with this id., schema: {type: string}}
        - {name: keys_only, in: query, schema: {type: boolean}}
        - {name: from_now, in: query, description: Skips the list., schema: {type: boolean}}
        - {name: outages, in: query, description: "Tells an outage by events, and not by comments.", schema: {type: boolean}}
        - $ref: "#/components/parameters/timeout_ms"
        - {name: Last-Event-ID, in: header, description: Overrides place., schema: {type: string}}
      responses:
        "200":
          description: Server-sent events. x-events has the schema of each event's data.
          content:
            text/event-stream:
              x-events:
                pair: {$ref: "#/components/schemas/change"}
                put: {$ref: "#/components/schemas/change"}
                removed: {$ref: "#/components/schemas/change"}
                expired: {$ref: "#/components/schemas/change"}
                current: {type: object, maxProperties: 0}
                reset: {type: object, maxProperties: 0}
                disconnected: {type: object, maxProperties: 0}
                failed: {$ref: "#/components/schemas/refusal"}
        4XX: {$ref: "#/components/responses/refusal"}
        5XX: {$ref: "#/components/responses/refusal"}

  /v1/locks/{key}:
    parameters: *keyed
    put:
      operationId: takeLock
      summary: With id it takes the lock, and with token it renews it. Each may be repeated.
      parameters:
        - $ref: "#/components/parameters/id"
        - $ref: "#/components/parameters/own_token"
        - $ref: "#/components/parameters/turn_ttl_ms"
        - name: wait_ms
          in: query
          description: With id, waits so long before a 409; without it, tries once. A repeat keeps the place in the queue.
          schema: {type: integer, minimum: 0, maximum: 30000}
      requestBody: {description: "With id, the holder's name, at most 255 bytes.", content: {application/octet-stream: {}}}
      responses: &taken
        "200":
          description: The client has the key.
          content:
            application/json:
              schema:
                type: object
                required: [outcome, token, deadline_ms]
                additionalProperties: false
                properties:
                  outcome: {const: applied}
                  token: {$ref: "#/components/schemas/digits"}
                  deadline_ms: {type: integer, format: int64, description: The client may rely on the key so long after it sent the request.}
        4XX: {$ref: "#/components/responses/refusal"}
        5XX: {$ref: "#/components/responses/refusal"}
    delete:
      operationId: releaseLock
      summary: Releases the lock of a token or an id, or takes an id out of the queue.
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/own_token"}]
      responses: &released
        "200":
          description: The turn is over. "found" says whether it had the key until this request.
          content:
            application/json:
              schema:
                type: object
                required: [outcome, found]
                additionalProperties: false
                properties: {outcome: {const: applied}, found: {type: boolean}}
        4XX: {$ref: "#/components/responses/refusal"}
        5XX: {$ref: "#/components/responses/refusal"}
    post:
      operationId: lock
      summary: Waits for the lock, and holds it until the client closes the connection.
      parameters:
        - $ref: "#/components/parameters/hold_ttl_ms"
        - name: wait_ms
          in: query
          description: Gives up after so long, with 409. With it, the status comes only once that is decided.
          schema: {type: integer, format: int64, minimum: 0}
      requestBody: {description: "The holder's name, at most 255 bytes.", content: {application/octet-stream: {}}}
      responses: &held
        "200":
          description: Server-sent events. x-events has the schema of each event's data.
          content:
            text/event-stream:
              x-events:
                waiting: {type: object, maxProperties: 0}
                held:
                  type: object
                  required: [token, valid_ms, deadline_ms]
                  additionalProperties: false
                  properties:
                    token: {$ref: "#/components/schemas/digits"}
                    valid_ms: {type: integer, description: The holder may rely on the key so long after this event left.}
                    deadline_ms: {type: integer, description: "The same moment, counted from the start of the request."}
                lost: {type: object, required: [message], additionalProperties: false, properties: {message: {type: string}}}
                failed: {$ref: "#/components/schemas/refusal"}
        4XX: {$ref: "#/components/responses/refusal"}
        5XX: {$ref: "#/components/responses/refusal"}
    get:
      operationId: holder
      summary: Reads the lock's holder. The status is 404 if it has none.
      responses:
        "200":
          description: The holder.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/holder", required: [token], unevaluatedProperties: false}
        4XX: {$ref: "#/components/responses/refusal"}
        5XX: {$ref: "#/components/responses/refusal"}

  /v1/leases/{key}:
    parameters: *keyed
    put:
      operationId: takeLease
      summary: With id it sets the key to the body, and with token it renews it. Each may be repeated.
      parameters:
        - $ref: "#/components/parameters/id"
        - $ref: "#/components/parameters/own_token"
        - $ref: "#/components/parameters/turn_ttl_ms"
        - $ref: "#/components/parameters/If-None-Match"
      requestBody: {description: "With id, at most 1 MiB.", content: {application/octet-stream: {}}}
      responses: *taken
    delete:
      operationId: releaseLease
      summary: Removes the key of a token or an id.
      parameters: [{$ref: "#/components/parameters/id"}, {$ref: "#/components/parameters/own_token"}]
      responses: *released
    post:
      operationId: lease
      summary: Keeps a key at the body's value until the client closes the connection, and then removes it.
      parameters:
        - $ref: "#/components/parameters/hold_ttl_ms"
        - $ref: "#/components/parameters/If-None-Match"
      requestBody: {description: At most 1 MiB., content: {application/octet-stream: {}}}
      responses: *held

  /metrics:
    get:
      operationId: metrics
      summary: Counts requests, outcomes, streams and held keys, for Prometheus.
      responses:
        "200": {description: The metrics., content: {text/plain; version=0.0.4: {}}}
        4XX: {$ref: "#/components/responses/refusal"}
        5XX: {$ref: "#/components/responses/refusal"}

  /live:
    get:
      operationId: live
      summary: Succeeds while the program serves.
      security: []
      responses: &live
        "200": {description: It serves., content: {application/json: {schema: {const: {live: true}}}}}
        4XX: {$ref: "#/components/responses/refusal"}
        5XX: {$ref: "#/components/responses/refusal"}
    head: {operationId: liveHead, summary: The same without a body., security: [], responses: *live}

  /ready:
    parameters: [{$ref: "#/components/parameters/timeout_ms"}]
    get:
      operationId: ready
      summary: Succeeds if the cluster answers a read of one key.
      security: []
      responses: &ready
        "200": {description: It has answered., content: {application/json: {schema: {const: {ready: true}}}}}
        4XX: {$ref: "#/components/responses/refusal"}
        5XX: {$ref: "#/components/responses/refusal"}
    head: {operationId: readyHead, summary: The same without a body., security: [], responses: *ready}

components:
  securitySchemes:
    token: {type: http, scheme: bearer}

  parameters:
    key: {name: key, in: path, required: true, description: "1 to 511 bytes, or - with name.", schema: {type: string}}
    name: {name: name, in: query, description: "The key, where no proxy rewrites it.", schema: {type: string}}
    ttl_ms: {name: ttl_ms, in: query, description: The key expires after so long., schema: {type: integer, format: int64, minimum: 1}}
    hold_ttl_ms:
      name: ttl_ms
      in: query
      description: The key expires so long after its last renewal.
      schema: {type: integer, format: int64, minimum: 100, default: 10000}
    turn_ttl_ms:
      name: ttl_ms
      in: query
      description: The key expires so long after its last renewal; by default 10000. A renewal needs it, and it must stay the same.
      schema: {type: integer, format: int64, minimum: 100}
    id: {name: id, in: query, description: "Random, and new for each turn.", schema: {type: string, minLength: 16, maxLength: 255}}
    own_token: {name: token, in: query, description: The token of the last reply., schema: {$ref: "#/components/schemas/digits"}}
    timeout_ms: {name: timeout_ms, in: query, description: Overrides --timeout., schema: {type: integer, minimum: 1, maximum: 3600000}}
    lock: {name: lock, in: query, description: The lock or leased key that fences this write., schema: {type: string}}
    token: {name: token, in: query, description: Its fencing token., schema: {$ref: "#/components/schemas/digits"}}
    If-Match: {name: If-Match, in: header, description: "One ETag, or * for any version.", schema: {type: string}}
    If-None-Match: {name: If-None-Match, in: header, description: "* for an absent key. A read also takes ETags.", schema: {type: string}}
    Idempotency-Key:
      name: Idempotency-Key
      in: header
      description: Of all tries with this text, at most one takes effect.
      schema: {type: string, minLength: 1, maxLength: 255}

  responses:
    refusal:
      description: The request did not succeed. The outcome is "unknown" with 504, "applied" with 507, and else "not_applied".
      content: {application/json: {schema: {$ref: "#/components/schemas/refusal"}}}

  schemas:
    digits: {type: string, pattern: "^[0-9]+$", description: A whole number of up to 64 bits.}
    key: {type: object, properties: {key: {type: string}, key_base64: {type: string, contentEncoding: base64}}}
    value: {type: object, properties: {value: {type: string}, value_base64: {type: string, contentEncoding: base64}}}
    holder:
      type: object
      properties:
        holder: {type: string}
        holder_base64: {type: string, contentEncoding: base64}
        token: {$ref: "#/components/schemas/digits"}
    applied:
      type: object
      required: [outcome]
      properties:
        outcome: {const: applied}
        repeated: {const: true, description: An earlier try with this Idempotency-Key was applied. There are no results.}
    item:
      allOf: [{$ref: "#/components/schemas/value"}]
      properties:
        found: {type: boolean, description: The key existed before.}
        version: {$ref: "#/components/schemas/digits"}
        ttl_ms: {type: integer, format: int64}
    change:
      allOf: [{$ref: "#/components/schemas/key"}, {$ref: "#/components/schemas/value"}, {$ref: "#/components/schemas/holder"}]
      properties:
        version: {$ref: "#/components/schemas/digits"}
        ttl_ms: {type: integer, format: int64}
        continues: {const: true, description: The next event is of the same transaction and partition.}
      unevaluatedProperties: false
    refusal:
      type: object
      required: [outcome, error, message]
      additionalProperties: false
      properties:
        outcome: {enum: [not_applied, unknown, applied]}
        error:
          enum: [invalid, unauthorized, forbidden, not_found, method, fenced, taken, lost, no_number, condition, too_large,
                 key_reused, refused, busy, unavailable, no_answer, results_lost]
        message: {type: string}
        which: {type: integer, description: "The index of a transaction's condition or operation that failed, from 0."}
    transaction:
      type: object
      additionalProperties: false
      properties:
        if:
          type: array
          maxItems: 1024
          items:
            description: A key, and one of version, exists and value.
            allOf: [{$ref: "#/components/schemas/key"}, {$ref: "#/components/schemas/value"}]
            properties: {version: {$ref: "#/components/schemas/digits"}, exists: {type: boolean}}
            unevaluatedProperties: false
        then:
          type: array
          maxItems: 1024
          items:
            description: A key, and a value for put. "by" is only for add, which adds 1 without it. ttl_ms is for put, add and set_ttl.
            allOf: [{$ref: "#/components/schemas/key"}, {$ref: "#/components/schemas/value"}]
            required: [op]
            properties:
              op: {enum: [get, put, delete, add, set_ttl]}
              by: {type: integer, format: int64}
              ttl_ms: {type: integer, format: int64, minimum: 1}
            unevaluatedProperties: false
