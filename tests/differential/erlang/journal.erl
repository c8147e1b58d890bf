%% What happened, line by line, in the order in which it did.
-module(journal).
-export([new/0, step/2, note/2, note/3, lines/1]).

new() ->
    {node(), ets:new(journal, [ordered_set, public])}.

%% What is noted from here on belongs to this step.
step(Journal, Step) ->
    note(Journal, "step ~b", [Step]).

note(Journal, Line) ->
    note(Journal, "~ts", [Line]).

note({Node, _} = Journal, Format, Arguments) when Node =/= node() ->
    erpc:call(Node, ?MODULE, note, [Journal, Format, Arguments]);
note({_, Table}, Format, Arguments) ->
    %% Strictly monotonic: what happens after something else has a larger number.
    ets:insert(Table, {erlang:unique_integer([monotonic]), io_lib:format(Format, Arguments)}),
    ok.

lines({_, Table}) ->
    [Line || {_, Line} <- ets:tab2list(Table)].
