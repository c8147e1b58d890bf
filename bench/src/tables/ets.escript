#!/usr/bin/env escript
%% The reads of `workloads.rs` from ETS. Prints reads per second.
-mode(compile).

main([KeysText, SecondsText]) ->
    {Count, Seconds} = {list_to_integer(KeysText), list_to_integer(SecondsText)},
    Table = ets:new(users, [set, public, {read_concurrency, true}]),
    Names = [iolist_to_binary(["user-", integer_to_list(N)]) || N <- lists:seq(0, Count - 1)],
    [ets:insert(Table, {Name, [1, 2, 3]}) || Name <- Names],
    %% So that the garbage collector does not copy the keys.
    persistent_term:put(keys, list_to_tuple(Names)),
    {Main, End} = {self(), erlang:monotonic_time(millisecond) + Seconds * 1000},
    [spawn_link(fun() -> Main ! read_until(End, Table, persistent_term:get(keys), Seed, 0) end) || Seed <- [1, 7920]],
    io:format("~b~n", [receive First -> receive Second -> (First + Second) div Seconds end end]).

read_until(End, Table, Keys, Random, Reads) ->
    case erlang:monotonic_time(millisecond) >= End of
        true -> Reads;
        false -> read_until(End, Table, Keys, read(Table, Keys, Random, 1000), Reads + 1000)
    end.

read(_, _, Random, 0) -> Random;
read(Table, Keys, Random, Left) ->
    Next = (Random * 48271) rem 2147483647,
    [_, _, _] = ets:lookup_element(Table, element(Next rem tuple_size(Keys) + 1, Keys), 2),
    read(Table, Keys, Next, Left - 1).
