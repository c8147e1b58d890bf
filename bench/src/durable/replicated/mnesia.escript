#!/usr/bin/env escript
%% One of three nodes of Mnesia, with the tables and callers of `throng/accounts.rs`. It answers each line with a line of JSON.
-mode(compile).

-define(NODES, ['mnesia@127.0.0.1', 'mnesia@127.0.0.2', 'mnesia@127.0.0.3']).
-define(TABLES, [payers, payees]).
-define(PADDING_BYTES, 248).

main([]) ->
    %% Standard output is for the answers alone.
    ok = logger:set_primary_config(level, none),
    ok = application:load(mnesia),
    %% The defaults move the log into the tables' files after 1,000 writes, which is meant for lower rates.
    ok = application:set_env(mnesia, dump_log_write_threshold, 50000),
    ok = application:set_env(mnesia, dc_dump_limit, 1),
    io:format("ready~n"),
    serve(io:get_line("")).

serve(eof) -> ok;
serve(Line) ->
    [Request | Numbers] = string:lexemes(Line, " \n"),
    io:format("~w~n", [answer(Request, [list_to_integer(Number) || Number <- Numbers])]),
    serve(io:get_line("")).

answer("fill", [Rows]) ->
    ok = mnesia:create_schema(?NODES),
    {[ok, ok, ok], []} = rpc:multicall(?NODES, mnesia, start, []),
    {[ok, ok, ok], []} = rpc:multicall(?NODES, mnesia, wait_for_tables, [[schema], 60000]),
    [fill(Table, Rows) || Table <- ?TABLES],
    {[ok, ok, ok], []} = rpc:multicall(?NODES, mnesia, sync_log, []),
    null;
answer("transfer", [Count, Milliseconds]) ->
    {Main, End, Rows} = {self(), milliseconds() + Milliseconds, mnesia:table_info(payers, size)},
    Callers = [spawn_link(fun() -> Main ! {self(), transfer_until(End, Rows, 0)} end) || _ <- lists:seq(1, Count)],
    lists:sum([receive {Caller, Calls} -> Calls end || Caller <- Callers]);
answer("sums", []) ->
    Sum = fun(Table) -> mnesia:foldl(fun({_, _, Balance, _}, Total) -> Total + Balance end, 0, Table) end,
    {atomic, Sums} = mnesia:transaction(fun() -> lists:map(Sum, ?TABLES) end),
    Sums.

fill(Table, Rows) ->
    {atomic, ok} = mnesia:create_table(Table, [{disc_copies, ?NODES}, {attributes, [key, balance, padding]}]),
    Padding = binary:copy(<<7>>, ?PADDING_BYTES),
    {atomic, ok} = mnesia:sync_transaction(fun() ->
        mnesia:write_lock_table(Table),
        lists:foreach(fun(Key) -> mnesia:write({Table, Key, 0, Padding}) end, lists:seq(1, Rows))
    end).

transfer_until(End, Rows, Calls) ->
    case milliseconds() < End of
        true ->
            {Payer, Payee} = {rand:uniform(Rows), rand:uniform(Rows)},
            {atomic, ok} = mnesia:sync_transaction(fun() -> add(payers, Payer, -1), add(payees, Payee, 1) end),
            %% It syncs the log of this node only. The other nodes have the transaction, but may not have synced it.
            ok = mnesia:sync_log(),
            transfer_until(End, Rows, Calls + 1);
        false -> Calls
    end.

add(Table, Key, Amount) ->
    [{Table, Key, Balance, Padding}] = mnesia:read(Table, Key, write),
    mnesia:write({Table, Key, Balance + Amount, Padding}).

milliseconds() -> erlang:monotonic_time(millisecond).
