# Evaluates each line of standard input, and prints its result after "=> ". Variables last from line to line.
Enum.reduce(IO.stream(:stdio, :line), [], fn line, variables ->
  {result, variables} =
    try do
      Code.eval_string(line, variables)
    catch
      # The exit of a call also has its arguments.
      :exit, {reason, {GenServer, :call, _}} -> {{:exit, reason}, variables}
      kind, reason -> {{kind, reason}, variables}
    end

  IO.puts("\n=> " <> inspect(result, limit: :infinity, charlists: :as_lists, custom_options: [sort_maps: true]))
  variables
end)
