/** The number of elements that the client compares until `act` has ended. */
export async function comparedElements(page, act) {
  await page.evaluate(() => {
    const { onBeforeElUpdated } = liveSocket.domCallbacks;
    window.compared = 0;
    liveSocket.domCallbacks.onBeforeElUpdated = (from, to) => {
      window.compared += 1;
      return onBeforeElUpdated(from, to);
    };
  });
  await act();
  return page.evaluate(() => window.compared);
}
