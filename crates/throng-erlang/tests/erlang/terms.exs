defmodule Terms do
  @moduledoc "Random terms of every type."

  def random(0), do: Enum.random(leaves()).()

  def random(depth) do
    items = for _ <- 1..Enum.random(0..4)//1, do: random(Enum.random(0..(depth - 1)))

    case Enum.random(1..5) do
      1 -> List.to_tuple(items)
      2 -> items
      3 -> items ++ random(0)
      4 -> Map.new(items, &{&1, random(depth - 1)})
      5 -> fn -> items end
    end
  end

  defp leaves do
    [
      fn -> Enum.random([1, -1]) * 2 ** Enum.random([0, 8, 31, 32, 63, 64, 127, 128, 3000]) + Enum.random(-1..1) end,
      fn -> :rand.normal() * 10.0 ** Enum.random(-300..300) end,
      fn -> String.to_atom(String.duplicate(Enum.random(["a", "ä", "語"]), Enum.random([0, 1, 255]))) end,
      fn -> Enum.random([nil, true, :undefined, [], %{}, self(), make_ref(), hd(Port.list()), &Enum.map/2]) end,
      fn -> :rand.bytes(Enum.random(0..70)) end,
      fn -> :binary.bin_to_list(:rand.bytes(5)) end,
      fn -> <<:rand.uniform(999)::size(Enum.random(1..20))>> end,
      fn -> Enum.random([Tuple.duplicate(1, 256), Map.new(1..33, &{&1, &1}), :erlang.alias()]) end
    ]
  end
end
