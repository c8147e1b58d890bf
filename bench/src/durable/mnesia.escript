#!/usr/bin/env escript
%% The counters of `counter.rs` in Mnesia, with the callers of `callers.rs`. Prints transactions per second.
-mode(compile).

-define(CALLERS, 64).
-define(PADDING_BYTES, 248).
-define(WARM_UP_DIVISOR, 10).

main([Case, Milliseconds, Folder]) ->
    Time = list_to_integer(Milliseconds) * 1000,
    start(Folder),
    {_, WarmUp} = run(sync(Case), Time div ?WARM_UP_DIVISOR),
    {PerSecond, Calls} = run(sync(Case), Time),
    stopped = mnesia:stop(),
    ok = mnesia:start(),
    ok = mnesia:wait_for_tables([counter], 60000),
    %% Fails if a count is not the number of its acknowledged transactions.
    Acknowledged = lists:zipwith(fun erlang:'+'/2, WarmUp, Calls),
    Acknowledged = [count(mnesia:dirty_read(counter, Key)) || Key <- keys()],
    io:format("~f~n", [PerSecond]).

start(Folder) ->
    %% Standard output is for the figure alone.
    ok = logger:set_primary_config(level, error),
    ok = application:load(mnesia),
    ok = application:set_env(mnesia, dir, Folder),
    %% The defaults move the log into the table's files after 1,000 writes, which is meant for lower rates.
    ok = application:set_env(mnesia, dump_log_write_threshold, 50000),
    ok = application:set_env(mnesia, dc_dump_limit, 1),
    ok = mnesia:create_schema([node()]),
    ok = mnesia:start(),
    {atomic, ok} = mnesia:create_table(counter, [{disc_copies, [node()]}, {attributes, [key, count, padding]}]).

%% A transaction is not on disk until the log is synced.
sync("mnesia") -> fun mnesia:sync_log/0;
%% `sync_log` makes this call from one server, and so for one caller at a time. The log's name is internal to Mnesia.
sync("mnesia-shared-syncs") -> fun() -> disk_log:sync(latest_log) end.

keys() -> [iolist_to_binary(["counter-", integer_to_list(Number)]) || Number <- lists:seq(0, ?CALLERS - 1)].

run(Sync, Time) ->
    {Main, Start, Padding} = {self(), microseconds(), binary:copy(<<7>>, ?PADDING_BYTES)},
    Callers = [spawn_link(fun() -> Main ! {self(), add_until(Start + Time, Key, Padding, Sync, 0)} end) || Key <- keys()],
    Calls = [receive {Caller, Count} -> Count end || Caller <- Callers],
    {lists:sum(Calls) * 1.0e6 / (microseconds() - Start), Calls}.

add_until(End, Key, Padding, Sync, Calls) ->
    case microseconds() < End of
        true ->
            Add = fun() -> mnesia:write({counter, Key, count(mnesia:read(counter, Key, write)) + 1, Padding}) end,
            {atomic, ok} = mnesia:sync_transaction(Add),
            ok = Sync(),
            add_until(End, Key, Padding, Sync, Calls + 1);
        false -> Calls
    end.

count([]) -> 0;
count([{counter, _, Count, _}]) -> Count.

microseconds() -> erlang:monotonic_time(microsecond).
