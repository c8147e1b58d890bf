%% Runs the turns on the BEAM, as src/actors/runner.rs does on Throng.
-module(actors).
-export([play/2]).

-record(actor, {cast, name, monitors = #{}, outstanding = #{}, ended = []}).

play({Actors, Turns}, Journal) ->
    journal:step(Journal, 0),
    Cast = {{node(), ets:new(cast, [public])}, Journal},
    Nodes = lists:usort([Node || {_, _, Node} <- Actors]),
    Observers = [{Node, spawn_link(cluster:node(Node), fun() -> observe(Cast, #{}) end)} || Node <- Nodes],
    Names = [begin start(Cast, Observers, Actor), element(1, Actor) end || Actor <- Actors],
    lists:foldl(fun({Name, Acts}, At) ->
        journal:step(Journal, At),
        case is_gone(Cast, Name) of
            true -> journal:note(Journal, "~p is not there", [Name]);
            false -> ask(Cast, Name, {play, Acts})
        end,
        rounds(Cast, Names),
        At + 1
    end, 1, Turns).

start({Table, _} = Cast, Observers, {Name, Traps, Node}) ->
    Player = self(),
    Pid = spawn(cluster:node(Node), fun() ->
        process_flag(trap_exit, Traps),
        Player ! {started, self()},
        loop(#actor{cast = Cast, name = Name})
    end),
    receive {started, Pid} -> ok end,
    table(Table, insert, [{{pid, Name}, Pid}, {{name, Pid}, Name}]),
    %% An ending process notifies the other node last, so an observer there knows that its links were notified.
    [{_, Observer} | _] = [Other || {At, _} = Other <- Observers, At =/= Node] ++ Observers,
    Observer ! {watch, self(), Name, Pid},
    receive {watching, Pid} -> ok end.

observe({Table, Journal} = Cast, Watched) ->
    receive
        {watch, From, Name, Pid} ->
            Monitor = monitor(process, Pid),
            From ! {watching, Pid},
            observe(Cast, Watched#{Monitor => Name});
        {'DOWN', Monitor, process, _, Reason} ->
            Name = maps:get(Monitor, Watched),
            journal:note(Journal, "~p ended ~s", [Name, words:reason(Reason)]),
            table(Table, insert, {{gone, Name}}),
            observe(Cast, Watched)
    end.

table({Node, Table}, Function, Argument) -> cluster:call(Node, ets, Function, [Table, Argument]).

pid({Table, _}, Name) ->
    [{_, Pid}] = table(Table, lookup, {pid, Name}),
    Pid.

name({Table, _}, Pid) ->
    [{_, Name}] = table(Table, lookup, {name, Pid}),
    Name.

is_gone({Table, _}, Name) -> table(Table, member, {gone, Name}).

await_gone(Cast, Name) ->
    case is_gone(Cast, Name) of
        true -> gone;
        false -> erlang:yield(), await_gone(Cast, Name)
    end.

%% Its answer; gone if it ended instead.
ask(Cast, Name, Question) ->
    Pid = pid(Cast, Name),
    Monitor = monitor(process, Pid),
    Pid ! {Question, self(), Monitor},
    receive
        {Monitor, Answer} -> demonitor(Monitor, [flush]), Answer;
        {'DOWN', Monitor, process, _, _} -> await_gone(Cast, Name)
    end.

rounds(Cast, Names) ->
    %% Signals between nodes arrive in order: a round trip in each direction follows all of them, and their replies.
    [erpc:call(Node, erpc, call, [node(), erlang, node, []]) || Node <- nodes(connected)],
    Alive = [Name || Name <- Names, not is_gone(Cast, Name)],
    Answers = [ask(Cast, Name, outstanding) || Name <- Alive],
    Outstanding = lists:append([Answer || Answer <- Answers, is_list(Answer)]),
    case lists:any(fun(Name) -> is_gone(Cast, Name) end, Alive ++ Outstanding) of
        true -> rounds(Cast, Names);
        false -> ok
    end.

loop(Actor) ->
    receive
        {{play, Acts}, From, Ref} ->
            After = lists:foldl(fun do/2, Actor, Acts),
            From ! {Ref, done},
            loop(After);
        {outstanding, From, Ref} ->
            From ! {Ref, maps:values(Actor#actor.outstanding)},
            loop(Actor);
        {finish, Reason} ->
            exit(Reason);
        {message, From, Number} ->
            Late = case lists:member(From, Actor#actor.ended) of true -> ", after its end"; false -> "" end,
            note(Actor, "< ~p: message ~b~s", [From, Number, Late]),
            loop(Actor);
        {'EXIT', Pid, Reason} ->
            %% On Throng, the id of a process of another node is known only to a process that has linked it.
            From = case node(Pid) =:= node() of true -> name(Actor#actor.cast, Pid); false -> 'another node' end,
            note(Actor, "< ~s: exited ~s", [From, words:reason(Reason)]),
            loop(Actor);
        {'DOWN', Monitor, process, Pid, Reason} ->
            Name = name(Actor#actor.cast, Pid),
            [Number] = [Number || {Number, Known} <- maps:to_list(Actor#actor.monitors), Known =:= Monitor],
            note(Actor, "< ~p: down ~b ~s", [Name, Number, words:reason(Reason)]),
            Outstanding = maps:remove(Number, Actor#actor.outstanding),
            loop(Actor#actor{outstanding = Outstanding, ended = [Name | Actor#actor.ended]})
    end.

do({link, Peer}, Actor) ->
    Pid = pid(Actor#actor.cast, Peer),
    Linked = try link(Pid) of
        %% Another node replies later.
        true when node(Pid) =/= node() -> ok;
        %% P12: a process that traps exits gets a message if there is no process. Throng's link returns an error.
        true -> receive {'EXIT', Pid, noproc} -> noproc after 0 -> ok end
    catch
        error:noproc -> noproc
    end,
    note(Actor, "link ~p: ~p", [Peer, Linked]),
    Actor;
do({unlink, Peer}, Actor) ->
    unlink(pid(Actor#actor.cast, Peer)),
    Actor;
do({unlink_flush, Peer}, Actor) ->
    Pid = pid(Actor#actor.cast, Peer),
    unlink(Pid),
    receive {'EXIT', Pid, _} -> ok after 0 -> ok end,
    Actor;
do({monitor, Peer, Number}, #actor{monitors = Monitors, outstanding = Outstanding} = Actor) ->
    Monitor = monitor(process, pid(Actor#actor.cast, Peer)),
    Actor#actor{monitors = Monitors#{Number => Monitor}, outstanding = Outstanding#{Number => Peer}};
do({demonitor, Number}, Actor) ->
    demonitor(Number, [info], Actor);
do({demonitor_flush, Number}, Actor) ->
    demonitor(Number, [info, flush], Actor);
do({send, Peer, Number}, Actor) ->
    pid(Actor#actor.cast, Peer) ! {message, Actor#actor.name, Number},
    Actor;
do({'end', Peer, Reason}, Actor) ->
    Pid = pid(Actor#actor.cast, Peer),
    Monitor = monitor(process, Pid),
    Pid ! {finish, Reason},
    receive {'DOWN', Monitor, process, _, _} -> Actor end;
do({exit, Peer, Reason}, Actor) ->
    exit(pid(Actor#actor.cast, Peer), Reason),
    Actor;
do({stop, Reason}, _) ->
    exit(Reason);
do(panic, _) ->
    error(panicked).

demonitor(Number, Options, #actor{monitors = Monitors, outstanding = Outstanding} = Actor) ->
    case Monitors of
        #{Number := Monitor} ->
            WasActive = erlang:demonitor(Monitor, Options),
            note(Actor, "demonitor ~b: ~p", [Number, WasActive]),
            case WasActive orelse lists:member(flush, Options) of
                true -> Actor#actor{outstanding = maps:remove(Number, Outstanding)};
                false -> Actor
            end;
        #{} ->
            note(Actor, "demonitor ~b: never set", [Number]),
            Actor
    end.

note(#actor{cast = {_, Journal}, name = Name}, Format, Arguments) ->
    journal:note(Journal, "~p " ++ Format, [Name | Arguments]).
