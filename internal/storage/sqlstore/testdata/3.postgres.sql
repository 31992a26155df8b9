CREATE TABLE ringfleet_do_not_disturb (
    user_id text NOT NULL COLLATE pg_catalog."C",
    until_at bigint NOT NULL,
    response text NOT NULL,
    changed_ns bigint NOT NULL
);
CREATE TABLE ringfleet_erasures (
    user_hash text NOT NULL COLLATE pg_catalog."C",
    erased_at bigint NOT NULL
);
CREATE TABLE ringfleet_history (
    invitation text NOT NULL COLLATE pg_catalog."C",
    caller text NOT NULL COLLATE pg_catalog."C",
    callee text NOT NULL COLLATE pg_catalog."C",
    ended_at bigint NOT NULL,
    caller_device text DEFAULT ''::text NOT NULL,
    callee_device text DEFAULT ''::text NOT NULL,
    channel_id text DEFAULT ''::text NOT NULL,
    group_key text DEFAULT ''::text NOT NULL,
    outcome integer DEFAULT 0 NOT NULL,
    local_state integer DEFAULT 0 NOT NULL,
    local_error integer DEFAULT 0 NOT NULL,
    reason integer DEFAULT 0 NOT NULL,
    unanswered boolean DEFAULT false NOT NULL,
    sent_at bigint DEFAULT 0 NOT NULL,
    ring_ms bigint DEFAULT 0 NOT NULL,
    call_ended_at bigint DEFAULT 0 NOT NULL,
    call_reason integer DEFAULT 0 NOT NULL,
    call_ended_by integer DEFAULT 0 NOT NULL,
    call_one_sided boolean DEFAULT false NOT NULL,
    talk_ms bigint DEFAULT 0 NOT NULL,
    caller_name text DEFAULT ''::text NOT NULL,
    caller_picture text DEFAULT ''::text NOT NULL,
    callee_name text DEFAULT ''::text NOT NULL,
    callee_picture text DEFAULT ''::text NOT NULL,
    video boolean DEFAULT false NOT NULL,
    call_estimated boolean DEFAULT false NOT NULL,
    call_corrected boolean DEFAULT false NOT NULL,
    call_time_limit boolean DEFAULT false NOT NULL,
    unconfirmed_ms bigint DEFAULT 0 NOT NULL,
    call_media integer DEFAULT 0 NOT NULL
);
CREATE TABLE ringfleet_migrations (
    number integer NOT NULL,
    min_reader integer NOT NULL,
    applied_at bigint NOT NULL
);
CREATE TABLE ringfleet_orders (
    user_id text NOT NULL COLLATE pg_catalog."C",
    device text NOT NULL COLLATE pg_catalog."C",
    invitation text NOT NULL COLLATE pg_catalog."C",
    logged_out boolean NOT NULL,
    end_text text NOT NULL,
    ordered_at bigint NOT NULL
);
CREATE TABLE ringfleet_registrations (
    id text NOT NULL COLLATE pg_catalog."C",
    user_id text NOT NULL COLLATE pg_catalog."C",
    device text NOT NULL COLLATE pg_catalog."C",
    app text NOT NULL COLLATE pg_catalog."C",
    token text NOT NULL,
    fid boolean NOT NULL,
    sandbox boolean NOT NULL,
    p256dh bytea,
    auth bytea,
    registered_at bigint NOT NULL,
    last_error text NOT NULL,
    skip_until_at bigint NOT NULL
);
CREATE TABLE ringfleet_retention (
    id integer NOT NULL,
    cluster_name text NOT NULL,
    keep_ms bigint NOT NULL,
    shorter_ms bigint NOT NULL,
    shorter_at bigint NOT NULL
);
CREATE TABLE ringfleet_seen (
    user_hash text NOT NULL COLLATE pg_catalog."C",
    until_at bigint NOT NULL
);
CREATE TABLE ringfleet_unfinished_erasures (
    user_id text NOT NULL COLLATE pg_catalog."C",
    until_at bigint NOT NULL
);
INSERT INTO ringfleet_do_not_disturb (user_id, until_at, response, changed_ns) VALUES ('bob', 7258119300123, '开会 ''til 5', 7258118400123000007);
INSERT INTO ringfleet_do_not_disturb (user_id, until_at, response, changed_ns) VALUES ('carol', 0, '', 7258118409123000000);
INSERT INTO ringfleet_erasures (user_hash, erased_at) VALUES ('1dd9fb612aac31eccdb1690a1ce14107cc79e9c70e2fc1485bf238b026c4f8dc', 7258118800123);
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media) VALUES ('00208000000000000000000000', 'zoe', 'erin', 7258118650123, '', '', '', '', 4, 0, 0, 0, true, 0, 0, 0, 0, 0, false, 0, 'Dr. Zoë Müller', 'https://example.com/zoe.png', 'Erin O''Hara', 'https://example.com/erin.png', true, false, false, false, 0, 0);
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media) VALUES ('002ga000000000000000000000', 'zoe', 'fred', 7258118660123, '', 'phone', '', '', 1, 0, 0, 0, false, 0, 0, 7258118690123, 1, 0, false, 20000, '', '', '', '', false, true, false, true, 10000, 3);
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media) VALUES ('00104000000000000000000000', 'bob', 'carol', 7258118600123, 'phone', '', '', 'team', 4, 6, 1, 4, true, 0, 0, 0, 0, 0, false, 0, '', '', '', '', false, false, false, false, 0, 0);
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media) VALUES ('000g2000000000000000000000', 'alice', 'bob', 7258118500123, 'desk', 'phone', '房间-7', '', 1, 3, 0, 0, false, 7258118495123, 4000, 7258118562123, 1, 2, false, 61500, '', '', '', '', false, false, false, false, 0, 0);
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media) VALUES ('001g6000000000000000000000', 'alice', 'dave', 7258118730123, '', '', '', '', 0, 0, 0, 0, false, 0, 0, 7258118730123, 3, 1, true, 30000, '', '', '', '', false, false, false, false, 0, 0);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (1, 1, 1798471726147);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (2, 1, 1798471726172);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (3, 1, 1798471726199);
INSERT INTO ringfleet_orders (user_id, device, invitation, logged_out, end_text, ordered_at) VALUES ('fred', 'phone', '002ga000000000000000000000', true, '余额', 7258118690122);
INSERT INTO ringfleet_registrations (id, user_id, device, app, token, fid, sandbox, p256dh, auth, registered_at, last_error, skip_until_at) VALUES ('1b8a72021ae63b48fcc35bd60334ade8', 'bob', 'tab', 'web', 'https://push.example.com/sample', false, false, '\x0400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff8001', '\x30313233343536373839616263646566', 7258118403123, '', 0);
INSERT INTO ringfleet_registrations (id, user_id, device, app, token, fid, sandbox, p256dh, auth, registered_at, last_error, skip_until_at) VALUES ('76d4955b40263f1317b2ce14e5d682d3', 'bob', 'tablet', 'android', 'sample-installation', true, false, NULL, NULL, 7258118402123, '', 0);
INSERT INTO ringfleet_registrations (id, user_id, device, app, token, fid, sandbox, p256dh, auth, registered_at, last_error, skip_until_at) VALUES ('b1beab57ec2d7e08d812ee099805e082', 'bob', 'phone', 'ios', '00ff00ff', false, true, NULL, NULL, 7258118401123, 'DeviceTokenNotForTopic', 7258122000123);
INSERT INTO ringfleet_retention (id, cluster_name, keep_ms, shorter_ms, shorter_at) VALUES (1, 'sample', 2592000000, 604800000, 7258204800123);
INSERT INTO ringfleet_seen (user_hash, until_at) VALUES ('7cbccb0c4caadf9fcdb51ee457a828cc72a45879831b5b978ae2e2cefc449705', 7258118650123);
ALTER TABLE ONLY ringfleet_do_not_disturb
    ADD CONSTRAINT ringfleet_do_not_disturb_pkey PRIMARY KEY (user_id);
ALTER TABLE ONLY ringfleet_erasures
    ADD CONSTRAINT ringfleet_erasures_pkey PRIMARY KEY (user_hash);
ALTER TABLE ONLY ringfleet_history
    ADD CONSTRAINT ringfleet_history_pkey PRIMARY KEY (invitation, caller, callee);
ALTER TABLE ONLY ringfleet_migrations
    ADD CONSTRAINT ringfleet_migrations_pkey PRIMARY KEY (number);
ALTER TABLE ONLY ringfleet_orders
    ADD CONSTRAINT ringfleet_orders_pkey PRIMARY KEY (user_id, device, invitation);
ALTER TABLE ONLY ringfleet_registrations
    ADD CONSTRAINT ringfleet_registrations_pkey PRIMARY KEY (id);
ALTER TABLE ONLY ringfleet_retention
    ADD CONSTRAINT ringfleet_retention_pkey PRIMARY KEY (id);
ALTER TABLE ONLY ringfleet_seen
    ADD CONSTRAINT ringfleet_seen_pkey PRIMARY KEY (user_hash);
ALTER TABLE ONLY ringfleet_unfinished_erasures
    ADD CONSTRAINT ringfleet_unfinished_erasures_pkey PRIMARY KEY (user_id);
CREATE INDEX ringfleet_erasures_time ON ringfleet_erasures USING btree (erased_at);
CREATE INDEX ringfleet_history_answered ON ringfleet_history USING btree (callee, callee_device COLLATE "C", ended_at) WHERE ((outcome <> 0) AND (NOT unanswered));
CREATE INDEX ringfleet_history_callee ON ringfleet_history USING btree (callee, ended_at, invitation);
CREATE INDEX ringfleet_history_caller ON ringfleet_history USING btree (caller, ended_at, invitation);
CREATE INDEX ringfleet_history_time ON ringfleet_history USING btree (ended_at, invitation);
CREATE INDEX ringfleet_history_unanswered ON ringfleet_history USING btree (callee, ended_at, invitation) WHERE unanswered;
CREATE INDEX ringfleet_registrations_age ON ringfleet_registrations USING btree (registered_at);
CREATE INDEX ringfleet_registrations_user ON ringfleet_registrations USING btree (user_id);
CREATE INDEX ringfleet_seen_time ON ringfleet_seen USING btree (until_at);
