CREATE TABLE ringfleet_backlog (
    cluster_name text NOT NULL COLLATE pg_catalog."C",
    sink text NOT NULL COLLATE pg_catalog."C",
    event_at bigint NOT NULL,
    hash bigint NOT NULL,
    holder text NOT NULL COLLATE pg_catalog."C",
    due_at bigint NOT NULL,
    expires_at bigint NOT NULL,
    users text NOT NULL COLLATE pg_catalog."C",
    event bytea NOT NULL,
    failures integer DEFAULT 0 NOT NULL
);
CREATE TABLE ringfleet_bounds (
    cluster_name text NOT NULL COLLATE pg_catalog."C",
    age_ms bigint NOT NULL,
    lower_age_ms bigint NOT NULL,
    lower_age_at bigint NOT NULL,
    events bigint NOT NULL,
    lower_events bigint NOT NULL,
    lower_events_at bigint NOT NULL
);
CREATE TABLE ringfleet_call_limits (
    user_id text NOT NULL COLLATE pg_catalog."C",
    call_id text NOT NULL COLLATE pg_catalog."C",
    max_talk_ms bigint NOT NULL,
    version bigint NOT NULL,
    ordered_at bigint NOT NULL,
    user_hash text NOT NULL COLLATE pg_catalog."C"
);
CREATE TABLE ringfleet_deleted (
    user_hash text NOT NULL COLLATE pg_catalog."C",
    entry text NOT NULL COLLATE pg_catalog."C",
    until_at bigint NOT NULL
);
CREATE TABLE ringfleet_do_not_disturb (
    user_id text NOT NULL COLLATE pg_catalog."C",
    until_at bigint NOT NULL,
    response text NOT NULL,
    changed_ns bigint NOT NULL
);
CREATE TABLE ringfleet_drafts (
    subject text NOT NULL COLLATE pg_catalog."C",
    writer bigint NOT NULL,
    cluster_name text NOT NULL COLLATE pg_catalog."C",
    run text NOT NULL COLLATE pg_catalog."C",
    taken_at bigint NOT NULL,
    closed_at bigint NOT NULL,
    talking boolean NOT NULL,
    staying boolean NOT NULL,
    users text NOT NULL COLLATE pg_catalog."C",
    event bytea NOT NULL,
    hearing integer DEFAULT 0 NOT NULL,
    call_serial bigint DEFAULT 0 NOT NULL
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
    call_media integer DEFAULT 0 NOT NULL,
    call_id text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    call_hash text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    caller_began boolean DEFAULT false NOT NULL,
    callee_began boolean DEFAULT false NOT NULL,
    outcome_rank bigint DEFAULT 0 NOT NULL,
    caller_quality text DEFAULT ''::text NOT NULL,
    callee_quality text DEFAULT ''::text NOT NULL,
    team boolean DEFAULT false NOT NULL,
    members text DEFAULT ''::text NOT NULL,
    caller_media_ms bigint,
    callee_media_ms bigint,
    call_no_media boolean DEFAULT false NOT NULL,
    call_serial bigint DEFAULT 0 NOT NULL,
    call_backing integer DEFAULT 0 NOT NULL,
    call_witnessed boolean DEFAULT false NOT NULL,
    tag text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C",
    address text DEFAULT ''::text NOT NULL COLLATE pg_catalog."C"
);
CREATE TABLE ringfleet_logouts (
    user_id text NOT NULL COLLATE pg_catalog."C",
    device text NOT NULL COLLATE pg_catalog."C",
    last_login bigint NOT NULL,
    ordered_at bigint NOT NULL,
    user_hash text NOT NULL COLLATE pg_catalog."C"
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
CREATE TABLE ringfleet_owner (
    id integer NOT NULL,
    deployment text NOT NULL,
    cluster_name text NOT NULL
);
CREATE TABLE ringfleet_place_keys (
    key_hash text NOT NULL COLLATE pg_catalog."C",
    taken bigint NOT NULL,
    counted_at bigint NOT NULL,
    taken_at bigint NOT NULL
);
CREATE TABLE ringfleet_places (
    key_hash text NOT NULL COLLATE pg_catalog."C",
    invitation text NOT NULL COLLATE pg_catalog."C",
    place text NOT NULL COLLATE pg_catalog."C",
    subject text NOT NULL COLLATE pg_catalog."C",
    hold_ms bigint NOT NULL,
    checked_at bigint NOT NULL,
    expires_at bigint NOT NULL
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
    skip_until_at bigint NOT NULL,
    session_hash text DEFAULT ''::text NOT NULL,
    session_at bigint DEFAULT 0 NOT NULL
);
CREATE TABLE ringfleet_retention (
    id integer NOT NULL,
    cluster_name text NOT NULL,
    keep_ms bigint NOT NULL,
    shorter_ms bigint NOT NULL,
    shorter_at bigint NOT NULL,
    began_by_default boolean DEFAULT false NOT NULL
);
CREATE TABLE ringfleet_runs (
    cluster_name text NOT NULL COLLATE pg_catalog."C",
    run text NOT NULL COLLATE pg_catalog."C",
    seen_at bigint NOT NULL
);
CREATE TABLE ringfleet_seen (
    user_hash text NOT NULL COLLATE pg_catalog."C",
    until_at bigint NOT NULL
);
CREATE TABLE ringfleet_stays (
    call_id text NOT NULL COLLATE pg_catalog."C",
    call_hash text NOT NULL COLLATE pg_catalog."C",
    user_hash text NOT NULL COLLATE pg_catalog."C",
    stay bigint NOT NULL,
    ended_at bigint NOT NULL,
    talk_ms bigint NOT NULL,
    reason integer NOT NULL,
    by_backend boolean NOT NULL,
    was_last boolean NOT NULL,
    time_limit boolean NOT NULL,
    estimated boolean NOT NULL,
    corrected boolean DEFAULT false NOT NULL,
    unconfirmed_ms bigint DEFAULT 0 NOT NULL,
    media integer DEFAULT 0 NOT NULL,
    quality text DEFAULT ''::text NOT NULL,
    met text DEFAULT ''::text NOT NULL,
    media_ms bigint,
    no_media boolean DEFAULT false NOT NULL,
    call_serial bigint DEFAULT 0 NOT NULL,
    witnessed boolean DEFAULT false NOT NULL
);
CREATE TABLE ringfleet_trace_gaps (
    slot text NOT NULL COLLATE pg_catalog."C",
    until_at bigint NOT NULL
);
CREATE TABLE ringfleet_traces (
    made_at bigint NOT NULL,
    hash bigint NOT NULL,
    kind integer NOT NULL,
    invitation text NOT NULL COLLATE pg_catalog."C",
    caller_hash text NOT NULL COLLATE pg_catalog."C",
    callee_hash text NOT NULL COLLATE pg_catalog."C",
    data bytea NOT NULL
);
CREATE TABLE ringfleet_turns (
    cluster_name text NOT NULL COLLATE pg_catalog."C",
    sink text NOT NULL COLLATE pg_catalog."C",
    run text NOT NULL COLLATE pg_catalog."C",
    taken_at bigint NOT NULL
);
CREATE TABLE ringfleet_unfinished_erasures (
    user_id text NOT NULL COLLATE pg_catalog."C",
    until_at bigint NOT NULL
);
INSERT INTO ringfleet_backlog (cluster_name, sink, event_at, hash, holder, due_at, expires_at, users, event, failures) VALUES ('sample', 'webhook', 7258118730123, -7, '', 0, 7258205130123, '2bd806c97f0e00af1a1f 61ea0803f8853523b777', '\x080812100003030000000000000000000000000018f88d96a587a7f20c2205616c696365320464617665ca010908031001208087a70ed00101', 0);
INSERT INTO ringfleet_bounds (cluster_name, age_ms, lower_age_ms, lower_age_at, events, lower_events, lower_events_at) VALUES ('sample', 259200000, 86400000, 7258204800123, 500, 50, 7258204800123);
INSERT INTO ringfleet_call_limits (user_id, call_id, max_talk_ms, version, ordered_at, user_hash) VALUES ('fred', '002ga000000000000000000000', 20000, 4398046511104, 7258118670122, 'd0cfc2e5319b82cdc71a33873e826c93d7ee11363f8ac91c4fa3a2cfcd2286e5');
INSERT INTO ringfleet_deleted (user_hash, entry, until_at) VALUES ('81b637d8fcd2c6da6359e6963113a1170de795e4b725b84d1e0b4cfd9ec58ce9', '', 7258118500123);
INSERT INTO ringfleet_deleted (user_hash, entry, until_at) VALUES ('81b637d8fcd2c6da6359e6963113a1170de795e4b725b84d1e0b4cfd9ec58ce9', '00104000000000000000000000', 7258118600123);
INSERT INTO ringfleet_do_not_disturb (user_id, until_at, response, changed_ns) VALUES ('bob', 7258119300123, '开会 ''til 5', 7258118400123000007);
INSERT INTO ringfleet_do_not_disturb (user_id, until_at, response, changed_ns) VALUES ('carol', 0, '', 7258118409123000000);
INSERT INTO ringfleet_drafts (subject, writer, cluster_name, run, taken_at, closed_at, talking, staying, users, event, hearing, call_serial) VALUES ('28ee5699c53a8ec92a1095be916efead', 6328245686535104676, 'ours', 'a.1', 1799470918869, 0, true, false, '1508b697895abf03d55c 9d017e2681b7f31725e1', '\x0808121000016c0000000000000000000000000018cbf38ab9b992990322036c656532037a6f65ca010808032080909de91a', 0, 0);
INSERT INTO ringfleet_drafts (subject, writer, cluster_name, run, taken_at, closed_at, talking, staying, users, event, hearing, call_serial) VALUES ('9304f8ca3153b27856b0194cf725ebff', 8423627934874251471, 'ours', 'a.1', 1799470918869, 0, true, false, '26ae784d194a57604643 9d017e2681b7f31725e1', '\x0808121000016b0000000000000000000000000018c2f38ab9b992990322036b696d32037a6f65ca010808032080909de91a', 0, 0);
INSERT INTO ringfleet_erasures (user_hash, erased_at) VALUES ('1dd9fb612aac31eccdb1690a1ce14107cc79e9c70e2fc1485bf238b026c4f8dc', 7258118800123);
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('00208000000000000000000000', 'zoe', 'erin', 7258118650123, '', '', '', '', 4, 0, 0, 0, true, 0, 0, 0, 0, 0, false, 0, 'Dr. Zoë Müller', 'https://example.com/zoe.png', 'Erin O''Hara', 'https://example.com/erin.png', true, false, false, false, 0, 0, '', '', false, false, 218364351183115, '', '', false, '', NULL, NULL, false, 0, 0, false, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('002ga000000000000000000000', 'zoe', 'fred', 7258118660123, '', 'phone', '', '', 1, 0, 0, 0, false, 0, 0, 7258118690123, 1, 0, false, 20000, '', '', '', '', false, true, false, true, 10000, 3, '', '', false, false, 429470583726107, '', '', false, '', NULL, NULL, false, 0, 0, true, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('003ge000000000000000000000', 'kim', 'lee', 7258118661123, '', 'phone', '', '', 1, 0, 0, 0, false, 0, 0, 7258118681123, 1, 1, false, 20000, '', '', '', '', false, false, false, false, 0, 0, '', '', false, false, 429470583727107, 'MKCcATgD', 'COgHEIQHGGQgUCgBQB5ICVC8BQ', false, '', NULL, NULL, false, 0, 0, true, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('0050k000000000000000000000', 'max', 'ned', 7258118662123, '', 'phone', '', '', 1, 0, 0, 0, false, 0, 0, 7258118687123, 1, 0, false, 25000, '', '', '', '', false, false, false, false, 0, 2, '', '', false, false, 429470583728107, '', '', false, '', 15000, 0, true, 0, 0, true, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('00104000000000000000000000', 'bob', 'carol', 7258118600123, 'phone', '', '', 'team', 4, 6, 1, 4, true, 0, 0, 0, 0, 0, false, 0, '', '', '', '', false, false, false, false, 0, 0, '', '', false, false, 218364351133115, '', '', false, '', NULL, NULL, false, 0, 0, false, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('000g2000000000000000000000', 'alice', 'bob', 7258118500123, 'desk', 'phone', '房间-7', '', 1, 3, 0, 0, false, 7258118495123, 4000, 7258118562123, 1, 2, false, 61500, '', '', '', '', false, false, false, false, 0, 0, '', '', false, false, 429470583566107, '', '', false, '', NULL, NULL, false, 0, 0, true, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('001g6000000000000000000000', 'alice', 'dave', 7258118730123, '', '', '', '', 0, 0, 0, 0, false, 0, 0, 7258118730123, 3, 1, true, 30000, '', '', '', '', false, false, false, false, 0, 0, '', '', false, false, 0, '', '', false, '', NULL, NULL, false, 0, 0, true, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('1uderrqmbvnpr342evhk5cb8kc', 'gina', 'ivy', 7258118750123, 'phone', 'phone', 'added', '', 1, 0, 0, 0, false, 7258118747123, 0, 0, 0, 0, false, 0, '', '', '', '', false, false, false, false, 0, 0, '0030c000000000000000000000', '621a067d00d8d16814115a1234c18d1f', true, false, 429470583816107, '', '', false, '', NULL, NULL, false, 0, 0, false, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('1ud4995fhlq3b3sc5q56u6nhv8', 'gina', 'jon', 7258118751123, 'phone', 'phone', 'late', '', 1, 0, 0, 0, false, 7258118748123, 0, 0, 0, 0, false, 0, '', '', '', '', false, false, false, false, 0, 0, '0030c000000000000000000000', '621a067d00d8d16814115a1234c18d1f', true, false, 429470583817107, '', '', false, '', NULL, NULL, false, 0, 0, false, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('0sleqoqn7ahk54cdge0aterh7s', 'desk', 'doctor', 7258118752123, 'phone', 'phone', 'second', '', 1, 0, 0, 0, false, 7258118749123, 0, 0, 0, 0, false, 0, 'Desk', '', 'Doc', '', false, false, false, false, 0, 0, '0kfu65bnvp00skcadi7ll94ssk', '1dfec59d4526ab8fafb372fde05bcd0f', true, false, 429470583818107, '', '', false, '7894694c8b21acf6 df298603d8da9f94', NULL, NULL, false, 0, 0, false, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('0kfu65bnvp00skcadi7ll94ssk', 'patient', 'desk', 7258118752123, 'phone', 'phone', 'first', '', 1, 0, 0, 0, false, 7258118749123, 0, 0, 0, 0, false, 0, 'Pat', '', 'Desk', '', false, false, false, false, 0, 0, '0kfu65bnvp00skcadi7ll94ssk', '', false, false, 429470583818107, '', '', true, '', NULL, NULL, false, 0, 0, false, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('01rpe7erpo9e21e3d81199r504', 'pia', 'quin', 7258118753123, 'phone', 'phone', 'again', '', 1, 0, 0, 0, false, 7258118750123, 0, 7258118793123, 0, 0, true, 40000, '', '', '', '', false, true, false, false, 0, 0, '', '', false, false, 429470583819107, '', '', false, '', NULL, NULL, false, 7258118752123, 3, true, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('01rkhs9pgr92pfhprms2gceqjc', 'pia', 'quin', 7258118799123, '', '', '', '', 1, 3, 0, 0, false, 0, 0, 7258118762123, 0, 0, false, 9000, '', '', '', '', false, false, false, false, 0, 0, '', '', false, false, 429470583865107, '', '', false, '', NULL, NULL, false, 0, 0, true, '', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('020c876davjihd9a4885c3rls8', 'rae', 'sam', 7258118754123, 'phone', '', 'tagged', '', 3, 0, 0, 0, true, 7258118751123, 0, 0, 0, 0, false, 0, '', '', '', '', false, false, false, false, 0, 0, '', '', false, false, 218364351287115, '', '', false, '', NULL, NULL, false, 0, 0, false, '行程-7', '');
INSERT INTO ringfleet_history (invitation, caller, callee, ended_at, caller_device, callee_device, channel_id, group_key, outcome, local_state, local_error, reason, unanswered, sent_at, ring_ms, call_ended_at, call_reason, call_ended_by, call_one_sided, talk_ms, caller_name, caller_picture, callee_name, callee_picture, video, call_estimated, call_corrected, call_time_limit, unconfirmed_ms, call_media, call_id, call_hash, caller_began, callee_began, outcome_rank, caller_quality, callee_quality, team, members, caller_media_ms, callee_media_ms, call_no_media, call_serial, call_backing, call_witnessed, tag, address) VALUES ('0c6ce052qr6evbasa0eih9k9eg', 'tia', 'uma', 7258118755123, 'phone', '', 'addressed', 'g', 3, 0, 0, 0, true, 7258118752123, 0, 0, 0, 0, false, 0, '', '', '', '', false, false, false, false, 0, 0, '', '', false, false, 218364351288115, '', '', true, '', NULL, NULL, false, 0, 0, false, '', 'support');
INSERT INTO ringfleet_logouts (user_id, device, last_login, ordered_at, user_hash) VALUES ('fred', 'phone', 4398046511104, 7258118690122, 'd0cfc2e5319b82cdc71a33873e826c93d7ee11363f8ac91c4fa3a2cfcd2286e5');
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (1, 1, 1799506918736);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (2, 1, 1799506918741);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (3, 1, 1799506918747);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (4, 1, 1799506918752);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (5, 1, 1799506918753);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (6, 1, 1799506918762);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (7, 1, 1799506918763);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (8, 1, 1799506918764);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (9, 1, 1799506918771);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (10, 1, 1799506918773);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (11, 1, 1799506918780);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (12, 1, 1799506918781);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (13, 1, 1799506918782);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (14, 1, 1799506918784);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (15, 1, 1799506918790);
INSERT INTO ringfleet_migrations (number, min_reader, applied_at) VALUES (16, 1, 1799506918791);
INSERT INTO ringfleet_orders (user_id, device, invitation, logged_out, end_text, ordered_at) VALUES ('fred', 'phone', '002ga000000000000000000000', true, '余额', 7258118690121);
INSERT INTO ringfleet_owner (id, deployment, cluster_name) VALUES (1, 'live', 'sample');
INSERT INTO ringfleet_place_keys (key_hash, taken, counted_at, taken_at) VALUES ('822b33ad87c148a0a20a5ba7cd5ebcaa', 1, 0, 7258118400123);
INSERT INTO ringfleet_places (key_hash, invitation, place, subject, hold_ms, checked_at, expires_at) VALUES ('822b33ad87c148a0a20a5ba7cd5ebcaa', '13qdhqnj61b8pchu7u9jk9e3pg', '13qdhqnj61b8pchu7u9jk9e3pg', '07861df32f449b5060a7f20e677ee067', 60000, 7258118400123, 7258122060123);
INSERT INTO ringfleet_registrations (id, user_id, device, app, token, fid, sandbox, p256dh, auth, registered_at, last_error, skip_until_at, session_hash, session_at) VALUES ('1b8a72021ae63b48fcc35bd60334ade8', 'bob', 'tab', 'web', 'https://push.example.com/sample', false, false, '\x0400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff80010400ff8001', '\x30313233343536373839616263646566', 7258118403123, '', 0, '', 7258118403123);
INSERT INTO ringfleet_registrations (id, user_id, device, app, token, fid, sandbox, p256dh, auth, registered_at, last_error, skip_until_at, session_hash, session_at) VALUES ('76d4955b40263f1317b2ce14e5d682d3', 'bob', 'tablet', 'android', 'sample-installation', true, false, NULL, NULL, 7258118402123, '', 0, '', 7258118402123);
INSERT INTO ringfleet_registrations (id, user_id, device, app, token, fid, sandbox, p256dh, auth, registered_at, last_error, skip_until_at, session_hash, session_at) VALUES ('b1beab57ec2d7e08d812ee099805e082', 'bob', 'phone', 'ios', '00ff00ff', false, true, NULL, NULL, 7258118401123, 'DeviceTokenNotForTopic', 7258122000123, '', 7258118401123);
INSERT INTO ringfleet_registrations (id, user_id, device, app, token, fid, sandbox, p256dh, auth, registered_at, last_error, skip_until_at, session_hash, session_at) VALUES ('a30a218b5b9e3fffbbb5df062fe3487e', 'olga', 'phone', 'ios', '0a0b', false, false, NULL, NULL, 7258118404123, '', 0, '5e55', 7258118404123);
INSERT INTO ringfleet_retention (id, cluster_name, keep_ms, shorter_ms, shorter_at, began_by_default) VALUES (1, 'sample', 2592000000, 604800000, 7258204800123, false);
INSERT INTO ringfleet_runs (cluster_name, run, seen_at) VALUES ('ours', 'a.1', 1799481718871);
INSERT INTO ringfleet_seen (user_hash, until_at) VALUES ('7cbccb0c4caadf9fcdb51ee457a828cc72a45879831b5b978ae2e2cefc449705', 7258118650123);
INSERT INTO ringfleet_stays (call_id, call_hash, user_hash, stay, ended_at, talk_ms, reason, by_backend, was_last, time_limit, estimated, corrected, unconfirmed_ms, media, quality, met, media_ms, no_media, call_serial, witnessed) VALUES ('0030c000000000000000000000', '621a067d00d8d16814115a1234c18d1f', '254ac4523be56a1a724c4cd50437cfe343f0b4403d1c5a4def8ee8ce3259b9ad', 1, 7258118750123, 40000, 0, true, false, false, true, false, 0, 0, '', '', NULL, false, 0, true);
INSERT INTO ringfleet_stays (call_id, call_hash, user_hash, stay, ended_at, talk_ms, reason, by_backend, was_last, time_limit, estimated, corrected, unconfirmed_ms, media, quality, met, media_ms, no_media, call_serial, witnessed) VALUES ('0030c000000000000000000000', '621a067d00d8d16814115a1234c18d1f', 'bb472edb86809a761936d90c70aeb4346618aa71da7a00c16e334863499108fd', 2, 7258118751123, 30000, 0, true, false, false, true, true, 5000, 1, 'COgHEIQHGGQgUCgBQB5ICVC8BQ', '', 20000, true, 0, true);
INSERT INTO ringfleet_stays (call_id, call_hash, user_hash, stay, ended_at, talk_ms, reason, by_backend, was_last, time_limit, estimated, corrected, unconfirmed_ms, media, quality, met, media_ms, no_media, call_serial, witnessed) VALUES ('0kfu65bnvp00skcadi7ll94ssk', '1dfec59d4526ab8fafb372fde05bcd0f', '49be417ad74080a0031b636b44cfc26fdd0065492d6cd3b033960c4414955cf7', 0, 7258118752123, 16000, 0, true, false, false, false, false, 0, 0, '', '7894694c8b21acf6', NULL, false, 0, true);
INSERT INTO ringfleet_stays (call_id, call_hash, user_hash, stay, ended_at, talk_ms, reason, by_backend, was_last, time_limit, estimated, corrected, unconfirmed_ms, media, quality, met, media_ms, no_media, call_serial, witnessed) VALUES ('0kfu65bnvp00skcadi7ll94ssk', '1dfec59d4526ab8fafb372fde05bcd0f', '72f4be89d6ebab1496e21e38bcd7c8ca0a68928af3081ad7dff87e772eb350c2', 20, 7258118752123, 40000, 0, true, false, false, false, false, 0, 0, '', '7894694c8b21acf6', NULL, false, 0, true);
INSERT INTO ringfleet_stays (call_id, call_hash, user_hash, stay, ended_at, talk_ms, reason, by_backend, was_last, time_limit, estimated, corrected, unconfirmed_ms, media, quality, met, media_ms, no_media, call_serial, witnessed) VALUES ('0kfu65bnvp00skcadi7ll94ssk', '1dfec59d4526ab8fafb372fde05bcd0f', '2295ff7a8bd8b3f2884c6482146e3ded0417f72072c079fbe223e13e83a0388e', 0, 7258118752123, 56000, 0, true, false, false, false, false, 0, 0, '', '', NULL, false, 0, true);
INSERT INTO ringfleet_trace_gaps (slot, until_at) VALUES ('e96e', 7258118761123);
INSERT INTO ringfleet_traces (made_at, hash, kind, invitation, caller_hash, callee_hash, data) VALUES (7258118760123, 5622147969012210761, 1, 'traced', 'f585b8d97fd1b08033ba181b6f761bff285e4c51d393a999c71e6929e352b48a', 'e96e02d8e47f2a7c03be5117b3ed175c52aa30fb22028cf9c96f261563577605', '\x080112067472616365641a03726165220570686f6e652a0373616d320361646438664207424c4f434b45444a076e6f74206e6f77');
INSERT INTO ringfleet_traces (made_at, hash, kind, invitation, caller_hash, callee_hash, data) VALUES (7258118760123, 3016670437227009943, 2, 'traced', 'f585b8d97fd1b08033ba181b6f761bff285e4c51d393a999c71e6929e352b48a', 'e96e02d8e47f2a7c03be5117b3ed175c52aa30fb22028cf9c96f261563577605', '\x08021a0472696e672a03726165320373616d609003');
INSERT INTO ringfleet_turns (cluster_name, sink, run, taken_at) VALUES ('sample', 'webhook', 'a.1', 7258118400123);
ALTER TABLE ONLY ringfleet_backlog
    ADD CONSTRAINT ringfleet_backlog_pkey PRIMARY KEY (cluster_name, sink, event_at, hash);
ALTER TABLE ONLY ringfleet_bounds
    ADD CONSTRAINT ringfleet_bounds_pkey PRIMARY KEY (cluster_name);
ALTER TABLE ONLY ringfleet_call_limits
    ADD CONSTRAINT ringfleet_call_limits_pkey PRIMARY KEY (user_id, call_id);
ALTER TABLE ONLY ringfleet_deleted
    ADD CONSTRAINT ringfleet_deleted_pkey PRIMARY KEY (user_hash, entry);
ALTER TABLE ONLY ringfleet_do_not_disturb
    ADD CONSTRAINT ringfleet_do_not_disturb_pkey PRIMARY KEY (user_id);
ALTER TABLE ONLY ringfleet_drafts
    ADD CONSTRAINT ringfleet_drafts_pkey PRIMARY KEY (subject, writer);
ALTER TABLE ONLY ringfleet_erasures
    ADD CONSTRAINT ringfleet_erasures_pkey PRIMARY KEY (user_hash);
ALTER TABLE ONLY ringfleet_history
    ADD CONSTRAINT ringfleet_history_pkey PRIMARY KEY (invitation, caller, callee);
ALTER TABLE ONLY ringfleet_logouts
    ADD CONSTRAINT ringfleet_logouts_pkey PRIMARY KEY (user_id, device);
ALTER TABLE ONLY ringfleet_migrations
    ADD CONSTRAINT ringfleet_migrations_pkey PRIMARY KEY (number);
ALTER TABLE ONLY ringfleet_orders
    ADD CONSTRAINT ringfleet_orders_pkey PRIMARY KEY (user_id, device, invitation);
ALTER TABLE ONLY ringfleet_owner
    ADD CONSTRAINT ringfleet_owner_pkey PRIMARY KEY (id);
ALTER TABLE ONLY ringfleet_place_keys
    ADD CONSTRAINT ringfleet_place_keys_pkey PRIMARY KEY (key_hash);
ALTER TABLE ONLY ringfleet_places
    ADD CONSTRAINT ringfleet_places_pkey PRIMARY KEY (key_hash, invitation);
ALTER TABLE ONLY ringfleet_registrations
    ADD CONSTRAINT ringfleet_registrations_pkey PRIMARY KEY (id);
ALTER TABLE ONLY ringfleet_retention
    ADD CONSTRAINT ringfleet_retention_pkey PRIMARY KEY (id);
ALTER TABLE ONLY ringfleet_runs
    ADD CONSTRAINT ringfleet_runs_pkey PRIMARY KEY (cluster_name, run);
ALTER TABLE ONLY ringfleet_seen
    ADD CONSTRAINT ringfleet_seen_pkey PRIMARY KEY (user_hash);
ALTER TABLE ONLY ringfleet_stays
    ADD CONSTRAINT ringfleet_stays_pkey PRIMARY KEY (call_id, call_hash, user_hash, stay);
ALTER TABLE ONLY ringfleet_trace_gaps
    ADD CONSTRAINT ringfleet_trace_gaps_pkey PRIMARY KEY (slot);
ALTER TABLE ONLY ringfleet_traces
    ADD CONSTRAINT ringfleet_traces_pkey PRIMARY KEY (made_at, hash);
ALTER TABLE ONLY ringfleet_turns
    ADD CONSTRAINT ringfleet_turns_pkey PRIMARY KEY (cluster_name, sink);
ALTER TABLE ONLY ringfleet_unfinished_erasures
    ADD CONSTRAINT ringfleet_unfinished_erasures_pkey PRIMARY KEY (user_id);
CREATE INDEX ringfleet_backlog_due ON ringfleet_backlog USING btree (cluster_name, sink, due_at, event_at);
CREATE INDEX ringfleet_deleted_time ON ringfleet_deleted USING btree (until_at);
CREATE INDEX ringfleet_drafts_closed ON ringfleet_drafts USING btree (closed_at) WHERE (closed_at <> 0);
CREATE INDEX ringfleet_erasures_time ON ringfleet_erasures USING btree (erased_at);
CREATE INDEX ringfleet_history_address ON ringfleet_history USING btree (address, group_key) WHERE (address <> ''::text);
CREATE INDEX ringfleet_history_answered ON ringfleet_history USING btree (callee, callee_device COLLATE "C", ended_at) WHERE ((outcome <> 0) AND (NOT unanswered));
CREATE INDEX ringfleet_history_call ON ringfleet_history USING btree (call_hash) WHERE (call_hash <> ''::text);
CREATE INDEX ringfleet_history_callee ON ringfleet_history USING btree (callee, ended_at, invitation);
CREATE INDEX ringfleet_history_caller ON ringfleet_history USING btree (caller, ended_at, invitation);
CREATE INDEX ringfleet_history_tag ON ringfleet_history USING btree (tag, ended_at, invitation) WHERE (tag <> ''::text);
CREATE INDEX ringfleet_history_time ON ringfleet_history USING btree (ended_at, invitation);
CREATE INDEX ringfleet_history_unanswered ON ringfleet_history USING btree (callee, ended_at, invitation) WHERE unanswered;
CREATE INDEX ringfleet_logouts_time ON ringfleet_logouts USING btree (ordered_at);
CREATE INDEX ringfleet_place_keys_time ON ringfleet_place_keys USING btree (taken_at);
CREATE INDEX ringfleet_places_place ON ringfleet_places USING btree (key_hash, place);
CREATE INDEX ringfleet_places_time ON ringfleet_places USING btree (expires_at);
CREATE INDEX ringfleet_registrations_age ON ringfleet_registrations USING btree (registered_at);
CREATE INDEX ringfleet_registrations_user ON ringfleet_registrations USING btree (user_id);
CREATE INDEX ringfleet_seen_time ON ringfleet_seen USING btree (until_at);
CREATE INDEX ringfleet_stays_time ON ringfleet_stays USING btree (ended_at);
CREATE INDEX ringfleet_stays_user ON ringfleet_stays USING btree (user_hash);
CREATE INDEX ringfleet_traces_callee ON ringfleet_traces USING btree (callee_hash, kind, made_at);
CREATE INDEX ringfleet_traces_caller ON ringfleet_traces USING btree (caller_hash, kind, made_at);
CREATE INDEX ringfleet_traces_invitation ON ringfleet_traces USING btree (invitation);
